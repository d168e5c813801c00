import EtcdBackend
import EtcdBase
import EtcdWire

/// All leases at one time. Any thread may sort them.
package struct LeaseList: Sendable {
  fileprivate var dues: [Lessor.Due]
  /// The next to expire first.
  package var sorted: [LeaseID] { dues.sorted().map(\.id) }
}

/// Owns the leases and their remaining time. The store knows their keys.
///
/// Ids, TTLs and checkpoints are replicated state and change by applied requests only. Only the leader's lessor
/// is *primary* and expires leases: its leases have a deadline. On other members they live until a revoke is applied.
/// As etcd 3.4: lease/lessor.go. The caller passes the time. Owned by the loop thread.
package final class Lessor {
  struct Lease {
    var grantedTTL: Int64
    /// Remaining seconds by the last checkpoint. 0 means the full TTL.
    var remainingTTL: Int64 = 0
    /// What its row says, so that a checkpoint need not read the row from the disk.
    var row: (ttl: Int64, remainingTTL: Int64)
    /// It was read from a store, and no checkpoint was applied since. Other members may have one that they keep only in memory.
    var isLoaded: Bool = false
    /// The `Promotion.number` for which the two times below were set. They mean nothing for another.
    var promotion: Int = 0
    var expiry: Instant = Instant(nanoseconds: 0)
    /// The deadline of this lease's valid entry in the expiry queue. Older entries are ignored.
    var queuedAt: Instant = Instant(nanoseconds: 0)

    var effectiveTTL: Int64 { remainingTTL > 0 ? remainingTTL : grantedTTL }
  }

  /// The last time that this member became the leader. Leases get their deadlines over the following turns: there may be a million.
  struct Promotion {
    var number: Int = 0
    var at: Instant = Instant(nanoseconds: 0)
    /// The time to live of older leases counts from here.
    var start: Instant = Instant(nanoseconds: 0)
    /// The parts of the table whose leases are not in the queues yet.
    var unqueued: Range<Int> = 0..<0
    /// The time since then that does not count against leases. All deadlines are on a clock that is behind by this much.
    var stoppedTime: TimeSpan = .zero
  }

  struct Due: Comparable, Sendable {
    var at: Instant
    var id: LeaseID
    static func < (a: Due, b: Due) -> Bool { a.at != b.at ? a.at < b.at : a.id < b.id }
  }

  /// Longest TTL in seconds. As etcd 3.4: lease/lessor.go, MaxLeaseTTL.
  package static let maximumTTL: Int64 = 9_000_000_000

  var leases: LeaseTable<Lease> = LeaseTable()
  /// The sum of `digest(of:)` over all leases.
  package private(set) var digest: UInt64 = 0
  var promotion: Promotion = Promotion()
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
  /// Nil until `continueCensus`. Grants and revocations keep it up to date.
  package var census: LeaseCensus?

  /// Reads the leases of the backend.
  package init(backend: any Backend, options: LessorOptions) {
    self.backend = backend
    self.options = options
    for row in backend.pairs(.lease) {
      guard let record = try? LeaseRecord(decoding: row.value) else {
        damaged("lease row \(hex(row.key)) cannot be read")
      }
      leases[LeaseID(record.id)] = Lease(
        grantedTTL: max(record.ttl, options.minimumTTL), remainingTTL: record.remainingTTL,
        row: (record.ttl, record.remainingTTL), isLoaded: true)
      digest &+= Self.digest(of: LeaseID(record.id), ttl: record.ttl)
    }
  }

  package var count: Int { leases.count }

  /// Drops all leases from memory. The lessor is unusable afterwards.
  package func freeMemory() { leases = LeaseTable() }

  /// Replaces all leases with those that another lessor read from a received store. The lessor is not primary then.
  package func install(_ other: Lessor) {
    demote()
    backend = other.backend
    swap(&leases, &other.leases)
    digest = other.digest
    census = nil
  }

  // MARK: Replicated requests

  /// Applies a grant. Returns the TTL, at least the minimum.
  ///
  /// The row has the TTL of the request, since the minimum is an option. Go's members and ours raise it when they read it.
  package func grant(_ id: LeaseID, ttl: Int64, now: Instant) throws(LeaseError) -> Int64 {
    guard id != .none else { throw .notFound }
    guard ttl <= Lessor.maximumTTL else { throw .ttlTooLarge }
    guard leases[id] == nil else { throw .exists }
    let lease = Lease(grantedTTL: max(ttl, options.minimumTTL), row: (ttl, 0))
    leases[id] = lease
    digest &+= Self.digest(of: id, ttl: ttl)
    persist(LeaseRecord(id: id.rawValue, ttl: ttl))
    if isPrimary { setExpiry(of: id, from: leaseTime(now), ttl: lease.grantedTTL, now: leaseTime(now)) }
    counters.granted += 1
    census?.add(1, for: id)
    return lease.grantedTTL
  }

  /// Applies a revoke: removes the lease and its row. The caller must delete its keys in the same batch.
  package func revoke(_ id: LeaseID) throws(LeaseError) {
    guard let lease: Lease = leases[id].take() else { throw .notFound }
    digest &-= Self.digest(of: id, ttl: lease.grantedTTL)
    revoking.remove(id)
    backend.delete(.lease, Lessor.rowKey(id))
    counters.revoked += 1
    census?.add(-1, for: id)
    // The queues would keep revoked leases until their deadlines, which may be days away.
    expiries.weed(seed: counters.revoked) { leases[$0.id]?.queuedAt == $0.at }
    checkpoints.weed(seed: counters.revoked) { leases[$0.id] != nil }
  }

  /// Applies a checkpoint of the remaining seconds. Unknown leases are ignored.
  ///
  /// - Parameter isStored: whatever the options say, as in clusters of version 3.6 or later.
  package func checkpoint(_ id: LeaseID, remainingTTL: Int64, isStored: Bool = false) {
    guard let row = leases[id]?.row else { return }
    leases[id]?.remainingTTL = remainingTTL
    leases[id]?.isLoaded = false
    // An older checkpoint must not stay in the row: the lease may have been renewed since, and would end too early.
    let stored: Int64 = isStored || options.persistsCheckpoints ? remainingTTL : 0
    if row.remainingTTL != stored {
      leases[id]?.row.remainingTTL = stored
      persist(LeaseRecord(id: id.rawValue, ttl: row.ttl, remainingTTL: stored))
    }
  }

  /// True if the next leader might give the lease less than its full TTL. That does not depend on this member's options, or on
  /// the cluster version: another member, even one that joins later, can get a checkpoint from the log that this one has not stored.
  package func mayHaveCheckpoint(_ id: LeaseID) -> Bool {
    guard let lease = leases[id] else { return false }
    return lease.remainingTTL > 0 || lease.isLoaded && isLong(lease)
  }

  // MARK: Requests answered from memory

  /// Gives a lease its full TTL from now on. Does nothing unless this lessor is primary. The caller must make sure that no revocation or
  /// checkpoint can undo this before it reports the new deadline.
  package func renew(_ id: LeaseID, now: Instant) {
    guard isPrimary, let lease = leases[id] else { return }
    setExpiry(of: id, from: leaseTime(now), ttl: lease.grantedTTL, now: leaseTime(now))
    counters.renewed += 1
  }

  package func state(of id: LeaseID, now: Instant) -> LeaseState? {
    guard let lease: Lease = leases[id] else { return nil }
    let left: Int64 = expiry(of: lease).map { ($0 - leaseTime(now)).nanoseconds } ?? .max
    return LeaseState(id: id, grantedTTL: lease.grantedTTL, remaining: max(0, left / 1_000_000_000))
  }

  /// All leases as they are now.
  package var leaseList: LeaseList {
    LeaseList(dues: leases.parts.joined().map { Due(at: expiry(of: $1) ?? Instant(nanoseconds: .max), id: $0) })
  }

  package func exists(_ id: LeaseID) -> Bool { leases[id] != nil }

  /// The TTL of the grant, before this member has raised it to its own minimum. No leader gives the lease less.
  package func requestedTTL(of id: LeaseID) -> Int64? { leases[id]?.row.ttl }

  // MARK: Leadership

  /// This member leads from now on. Every lease gets its full (or checkpointed) time and `extension`, the election
  /// timeout. etcd 3.4 also spreads the deadlines, for its limit on revocations per second: lessor.Promote.
  package func promote(now: Instant, extension extend: TimeSpan) {
    demote()
    isPrimary = true
    promotion = Promotion(
      number: promotion.number + 1, at: now, start: now + extend, unqueued: leases.parts.indices)
    queueOlderLeases()
  }

  /// Postpones every deadline, because no lease could be renewed for this long.
  package func discount(_ span: TimeSpan) { promotion.stoppedTime = promotion.stoppedTime + span }

  /// Another member leads, so nothing expires here.
  package func demote() {
    isPrimary = false
    promotion.unqueued = 0..<0
    (expiries, checkpoints) = (BinaryHeap(), BinaryHeap())
    (revoking, isBehind) = (PendingRevocations(), false)
  }

  /// Queues a slice of the leases from before the promotion.
  func queueOlderLeases() {
    var left: Int = Limits.Lease.deadlinesPerTurn
    while left > 0, let part: Int = promotion.unqueued.popFirst() {
      let ids: [LeaseID] = leases.parts[part].compactMap { $1.promotion == promotion.number ? nil : $0 }
      for id in ids { setExpiry(of: id, from: promotion.start, now: promotion.at) }
      left -= ids.count
    }
  }

  // MARK: Small parts

  /// Shorter leases get no checkpoints.
  func isLong(_ lease: Lease) -> Bool {
    lease.grantedTTL > options.checkpointInterval.nanoseconds / 1_000_000_000
  }

  /// Converts a time to the clock of the deadlines.
  func leaseTime(_ now: Instant) -> Instant { now - promotion.stoppedTime }

  /// Nil means never, as on every member but the leader.
  func expiry(of lease: Lease) -> Instant? {
    guard isPrimary else { return nil }
    return lease.promotion == promotion.number ? lease.expiry : promotion.start + .seconds(lease.effectiveTTL)
  }

  /// Lets the lease's time to live begin at `start`. Without `ttl`, that is the time left at its last checkpoint.
  private func setExpiry(of id: LeaseID, from start: Instant, ttl: Int64? = nil, now: Instant) {
    guard var lease: Lease = leases[id] else { return }
    let isFirst: Bool = lease.promotion != promotion.number
    lease.promotion = promotion.number
    lease.expiry = start + .seconds(ttl ?? lease.effectiveTTL)
    // A later deadline needs no new entry: the old one checks the lease when it is due.
    if isFirst || lease.expiry < lease.queuedAt {
      lease.queuedAt = lease.expiry
      expiries.push(Due(at: lease.expiry, id: id))
    }
    leases[id] = lease
    if isFirst { scheduleCheckpoint(id, now: now) }
  }

  /// Short times count as equal: each member raises them to its own minimum, which is 75 s at most.
  private static func digest(of id: LeaseID, ttl: Int64) -> UInt64 { mixed(id.rawValue, max(ttl, 75)) }

  private func persist(_ record: LeaseRecord) {
    backend.put(.lease, Lessor.rowKey(LeaseID(record.id)), record.encoded())
  }

  static func rowKey(_ id: LeaseID) -> Bytes { withUnsafeBytes(of: id.rawValue.bigEndian) { Bytes($0) } }
}
