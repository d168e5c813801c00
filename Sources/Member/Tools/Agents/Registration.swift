import EtcdBase
import EtcdInternalClient
import EtcdWire

/// Keeps one key under a lease of its own, or keeps it away. Each step starts from what the cluster has, so the same code handles a lost
/// lease, a deleted key, a write with an unknown outcome and a restore.
///
/// The key is only ever removed by revoking the lease. That cannot affect a key that another process has written since, and it also stops
/// a late write of this one.
final class Registration {
  enum State { case registered, takenOver }

  private let session: AgentSession
  private let key: Bytes
  private let value: Bytes
  private let ttlSeconds: Int64
  private var lease: Int64?
  /// The leases that this process has had, oldest first. A restore can bring one back together with the key.
  private var ownLeases: [Int64] = []
  /// The revision of this process's last write; nil before the first, which replaces whatever is there.
  private(set) var writtenAt: Int64?
  /// What the first write has replaced.
  private var replaced: KeyValue?

  init(_ session: AgentSession, key: Bytes, value: Bytes, ttlSeconds: Int64) {
    self.session = session
    self.key = key
    self.value = value
    self.ttlSeconds = ttlSeconds
  }

  /// The key may exist under this process's lease.
  var mayExist: Bool { lease != nil }

  /// Returns nil if the key has changed meanwhile, and the step must be repeated.
  func maintain() throws(RPCFailure) -> State? {
    // The renewal comes first, so that the key survives slow reads.
    var isRenewed: Bool = true
    do throws(RPCFailure) { try renew() } catch {
      if error.means(.authFailed) || session.isCutShort() { throw error }
      isRenewed = false
    }
    let current: KeyValue? = try read()
    // The read has replaced an outdated token, or has found a better endpoint.
    if !isRenewed { try renew() }
    if writtenAt == nil { replaced = current ?? replaced }
    if let current, belongsToOther(current) { return .takenOver }
    if let current, current.lease == lease, current.value == value {
      writtenAt = current.modRevision
      return .registered
    }
    return try write(replacing: current?.modRevision ?? 0) ? .registered : nil
  }

  private func renew() throws(RPCFailure) {
    if let lease, try session.renew(lease).ttl <= 0 { self.lease = nil }
  }

  private func read() throws(RPCFailure) -> KeyValue? {
    let reply: RangeResponse = try session.read(RangeRequest(key: key))
    guard reply.header?.staleSeconds ?? 0 == 0 else { throw RPCFailure(.noLeader) }
    return reply.kvs.first
  }

  /// A restore can bring back this process's value, or the one before it. Revisions then start again from an earlier one, so they alone
  /// do not show another writer.
  private func belongsToOther(_ current: KeyValue) -> Bool {
    guard !ownLeases.contains(current.lease), let writtenAt else { return false }
    return current.modRevision > writtenAt || current.value != value && current != replaced
  }

  private func write(replacing revision: Int64) throws(RPCFailure) -> Bool {
    if lease == nil {
      let granted: Int64 = try session.call(EtcdRPC.leaseGrant, LeaseGrantRequest(ttl: ttlSeconds)).id
      ownLeases = ownLeases.suffix(Limits.Agent.formerLeases) + [granted]
      lease = granted
    }
    let txn = TxnRequest(
      compare: [Compare(result: .equal, target: .mod, key: key, targetUnion: .modRevision(revision))],
      success: [RequestOp(request: .requestPut(PutRequest(key: key, value: value, lease: lease ?? 0)))])
    let reply: TxnResponse
    do throws(RPCFailure) { reply = try session.call(EtcdRPC.txn, txn) } catch {
      guard error.means(.leaseNotFound) else { throw error }
      lease = nil
      return false
    }
    if reply.succeeded { writtenAt = reply.header?.revision }
    return reply.succeeded
  }

  func remove() throws(RPCFailure) {
    guard let lease else { return }
    try revoke(lease)
    self.lease = nil
  }

  /// Removes the key, also if a restore has brought it back. Returns false if there was no need to ask the cluster.
  func keepAway() throws(RPCFailure) -> Bool {
    guard !ownLeases.isEmpty else { return false }
    try remove()
    if let current = try read(), ownLeases.contains(current.lease) { try revoke(current.lease) }
    return true
  }

  private func revoke(_ lease: Int64) throws(RPCFailure) {
    do throws(RPCFailure) { _ = try session.call(EtcdRPC.leaseRevoke, LeaseRevokeRequest(id: lease)) } catch {
      guard error.means(.leaseNotFound) else { throw error }
    }
  }
}
