import EtcdBase
import EtcdRaft
import EtcdWire

/// The leases that are named by entries which a leader has appended to its log but not applied yet.
///
/// Whatever the leader decides about a lease takes effect after those entries. The log is read only when there is something to decide,
/// so other writes cost nothing.
struct UnappliedLeaseEntries {
  /// The rest is valid for this term, in which the log only grows.
  private var term: UInt64 = 0
  private var readThrough: UInt64 = 0
  private var applied: UInt64 = 0
  /// The index of the last grant of each lease, and of its last revocation or checkpoint.
  private var grants: [LeaseID: UInt64] = [:]
  private var changes: [LeaseID: UInt64] = [:]

  func lastGrant(of id: LeaseID) -> UInt64? { grants[id] }
  /// True if the lease is about to be revoked or to get a checkpoint.
  func isBeingChanged(_ id: LeaseID) -> Bool { changes[id] != nil }

  mutating func update(from log: borrowing RaftLog) {
    let lastTerm: UInt64 = log.term(at: log.lastIndex)
    if term != lastTerm {
      self = UnappliedLeaseEntries()
      term = lastTerm
    }
    if exchange(&applied, with: log.applied) != log.applied {
      if !grants.isEmpty { grants = grants.filter { [applied] in $0.value > applied } }
      if !changes.isEmpty { changes = changes.filter { [applied] in $0.value > applied } }
    }
    let first: UInt64 = max(readThrough, applied) + 1
    guard first <= log.lastIndex else { return }
    guard let entries = log.entries(first..<log.lastIndex + 1, maxBytes: .max) else {
      broken("the leader's log lacks entry \(first), which is not applied")
    }
    for entry in entries where entry.type == .normal { note(entry) }
    readThrough = log.lastIndex
  }

  private mutating func note(_ entry: Entry) {
    // Proposers write the fields of a request in their order. Fields 2 to 7 are requests about keys, which need not be decoded.
    guard let data = entry.data, let tag = data.first, !(2...7).contains(tag >> 3) else { return }
    switch (try? InternalRaftRequest(decoding: data))?.body {
    case .leaseGrant(let grant): grants[LeaseID(grant.id)] = entry.index
    case .leaseRevoke(let revocation): changes[LeaseID(revocation.id)] = entry.index
    case .leaseCheckpoint(let request):
      for point in request.checkpoints { changes[LeaseID(point.id)] = entry.index }
    default: break
    }
  }
}
