import Base
import Storage
import Wire

/// All leases at one time. Any thread may sort them.
package struct LeaseList: Sendable {
  fileprivate var dues: [Lessor.Due]
  /// The next to expire first.
  package var sorted: [LeaseID] { dues.sorted().map(\.id) }
}

/// Owns the leases: their remaining time and their keys.
///
/// Ids, TTLs, keys and checkpoints are replicated state and change by applied requests only. Only the leader's lessor
/// is *primary* and expires leases: its leases have a deadline. On other members they live until a revoke is applied.
/// As etcd 3.4: lease/lessor.go. The caller passes the time. Owned by the loop thread.
package final class Lessor {
  struct Lease {
    var grantedTTL: Int64
    /// Remaining seconds by the last checkpoint. 0 means the full TTL.
    var remainingTTL: Int64 = 0
    /// Nil means forever, as on every member but the leader.
    var expiry: Instant?
    /// The deadline of this lease's valid entry in the expiry queue. Older entries are ignored.
    var queuedAt: Instant?
    var keys: Set<Key> = []

    var effectiveTTL: Int64 { remainingTTL > 0 ? remainingTTL : grantedTTL }
  }

  struct Due: Comparable, Sendable {
    var at: Instant
    var id: LeaseID
    static func < (a: Due, b: Due) -> Bool { a.at != b.at ? a.at < b.at : a.id < b.id }
  }

  /// Longest TTL in seconds. As etcd 3.4: lease/lessor.go, MaxLeaseTTL.
  package static let maximumTTL: Int64 = 9_000_000_000

  var leases: [LeaseID: Lease] = [:]
  /// Empty unless this lessor is primary.
  var expiries = BinaryHeap<Due>()
  var checkpoints = BinaryHeap<Due>()
  var revoking: PendingRevocations = PendingRevocations()
  /// The last call of `expiring` left deadlines that were due.
  var isBehind: Bool = false
  private(set) var backend: any Backend
  package var options: LessorOptions
  package private(set) var isPrimary = false
  package internal(set) var counters = LeaseCounters()

  /// Reads the leases of the backend. The store attaches their keys while it is restored.
  package init(backend: any Backend, options: LessorOptions) {
    self.backend = backend
    self.options = options
    for row in backend.pairs(.lease) {
      guard let record = try? LeaseRecord(decoding: row.value) else {
        broken("lease row \(hex(row.key)) cannot be read")
      }
      leases[LeaseID(record.id)] = Lease(
        grantedTTL: max(record.ttl, options.minimumTTL), remainingTTL: record.remainingTTL)
    }
  }

  package var count: Int { leases.count }

  /// Replaces all leases with those that another lessor read from a received store. The lessor is not primary then.
  func install(_ other: Lessor) {
    demote()
    backend = other.backend
    swap(&leases, &other.leases)
  }

  // MARK: Replicated requests

  /// Applies a grant. Returns the TTL, at least the minimum.
  ///
  /// The row has the TTL of the request, since the minimum is an option. Go's members and ours raise it when they read it.
  package func grant(_ id: LeaseID, ttl: Int64, now: Instant) throws(LeaseError) -> Int64 {
    guard id != .none else { throw .notFound }
    guard ttl <= Lessor.maximumTTL else { throw .ttlTooLarge }
    guard leases[id] == nil else { throw .exists }
    let lease = Lease(grantedTTL: max(ttl, options.minimumTTL))
    leases[id] = lease
    persist(LeaseRecord(id: id.rawValue, ttl: ttl))
    if isPrimary {
      refresh(id, now: now)
      scheduleCheckpoint(id, now: now)
    }
    counters.granted += 1
    return lease.grantedTTL
  }

  /// Applies a revoke: removes the lease and its row. Returns its keys in bytewise order. The caller must delete them
  /// in that order, in one write transaction in the same batch: all members must number the deletions alike.
  package func revoke(_ id: LeaseID) throws(LeaseError) -> [Key] {
    guard let lease = leases.removeValue(forKey: id) else { throw .notFound }
    revoking.remove(id)
    backend.delete(.lease, Lessor.rowKey(id))
    counters.revoked += 1
    return lease.keys.sorted()
  }

  /// Applies a checkpoint of the remaining seconds. Unknown leases are ignored.
  package func checkpoint(_ id: LeaseID, remainingTTL: Int64, now: Instant) {
    guard let row: Bytes = backend.get(.lease, Lessor.rowKey(id)), var record = try? LeaseRecord(decoding: row)
    else { return }
    leases[id]?.remainingTTL = remainingTTL
    // An older checkpoint must not stay in the row: the lease may have been renewed since, and would end too early.
    let stored: Int64 = options.persistsCheckpoints ? remainingTTL : 0
    if record.remainingTTL != stored {
      record.remainingTTL = stored
      persist(record)
    }
    if isPrimary { scheduleCheckpoint(id, now: now) }
  }

  // MARK: Requests answered from memory

  /// Renews a lease on the leader. An expired lease is refused even while its revocation is in progress, since that
  /// cannot be stopped. The client gets TTL 0.
  package func renew(_ id: LeaseID, now: Instant) throws(LeaseError) -> LeaseRenewal {
    guard isPrimary else { throw .notPrimary }
    guard let lease = leases[id] else { throw .notFound }
    if let expiry = lease.expiry, expiry <= now { throw .notFound }
    if options.checkpoints, lease.remainingTTL > 0 { return .needsCheckpointClear }
    refresh(id, now: now)
    counters.renewed += 1
    return .renewed(ttl: lease.grantedTTL)
  }

  package func state(of id: LeaseID, now: Instant) -> LeaseState? {
    guard let lease: Lease = leases[id] else { return nil }
    let left = lease.expiry.map { ($0 - now).nanoseconds / 1_000_000_000 } ?? Int64.max / 1_000_000_000
    return LeaseState(id: id, grantedTTL: lease.grantedTTL, remaining: left)
  }

  /// The keys of a lease in bytewise order. Nil if there is no such lease.
  package func keys(of id: LeaseID) -> [Key]? { leases[id]?.keys.sorted() }

  /// All leases as they are now.
  package var leaseList: LeaseList {
    LeaseList(dues: leases.map { Due(at: $1.expiry ?? Instant(nanoseconds: .max), id: $0) })
  }

  // MARK: Keys

  package func exists(_ id: LeaseID) -> Bool { leases[id] != nil }

  /// Attaches a key to a lease. The store has checked that the lease exists.
  package func attach(_ id: LeaseID, key: Key) {
    // Rows of a store written elsewhere may name a revoked lease. Their keys stay unattached.
    leases[id]?.keys.insert(key)
  }

  /// Detaches a key from a lease. The lease may be gone, as for `attach`.
  package func detach(_ id: LeaseID, key: Key) { leases[id]?.keys.remove(key) }

  // MARK: Leadership

  /// This member leads from now on. Every lease gets its full (or checkpointed) time and `extension`, the election
  /// timeout. etcd 3.4 also spreads the deadlines, for its limit on revocations per second: lessor.Promote.
  package func promote(now: Instant, extension extend: TimeSpan) {
    isPrimary = true
    let dues: [Due] = setDeadlines { now + extend + .seconds($0.effectiveTTL) }
    if options.checkpoints { for due in dues { scheduleCheckpoint(due.id, now: now) } }
    expiries = BinaryHeap(dues)
  }

  /// Another member leads, so nothing expires here.
  package func demote() {
    isPrimary = false
    _ = setDeadlines { _ in nil }
  }

  /// Empties the queues, and gives each lease a new deadline. One pass, without a look-up or a sort: there may be a million.
  private func setDeadlines(_ deadline: (Lease) -> Instant?) -> [Due] {
    (expiries, checkpoints) = (BinaryHeap(), BinaryHeap())
    (revoking, isBehind) = (PendingRevocations(), false)
    var dues: [Due] = []
    var index: Dictionary<LeaseID, Lease>.Index = leases.startIndex
    while index != leases.endIndex {
      let at: Instant? = deadline(leases[index].value)
      leases.values[index].expiry = at
      leases.values[index].queuedAt = at
      if let at { dues.append(Due(at: at, id: leases[index].key)) }
      leases.formIndex(after: &index)
    }
    return dues
  }

  // MARK: Small parts

  func refresh(_ id: LeaseID, now: Instant) {
    guard let lease = leases[id] else { return }
    let expiry = now + .seconds(lease.effectiveTTL)
    leases[id]?.expiry = expiry
    // A later deadline needs no new entry: the old one checks the lease when it is due.
    if let queued = lease.queuedAt, queued <= expiry { return }
    leases[id]?.queuedAt = expiry
    expiries.push(Due(at: expiry, id: id))
  }

  private func persist(_ record: LeaseRecord) {
    backend.put(.lease, Lessor.rowKey(LeaseID(record.id)), record.encoded())
  }

  static func rowKey(_ id: LeaseID) -> Bytes { withUnsafeBytes(of: id.rawValue.bigEndian) { Bytes($0) } }
}
