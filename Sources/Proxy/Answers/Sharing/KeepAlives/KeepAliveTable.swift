import EtcdBase

/// Decides which renewals of leases go to a member, and which clients share a reply. It does no I/O.
///
/// Of the streams that keep a lease alive, one *leads*: its renewals go to the member. The others get the remaining time of the last
/// reply, for a third of the lease's time. Then the next stream that sends a renewal leads. So no client is promised more than the
/// member promised, and a lease ends no later than if each client had called the member itself.
/// A renewal that arrives while another is in flight never gets that one's reply as it is, because the member may have made the reply
/// before the client sent its renewal. It gets the remaining time too, or waits for the next renewal.
/// etcd 3.4 (proxy/grpcproxy/lease.go) goes on renewing by itself for as long again as the lease lasts.
struct KeepAliveTable {
  typealias StreamID = Int

  struct Renewal: Equatable {
    var lease: Int64
    /// Seconds; 0 for a lease that no longer exists.
    var ttl: Int64
  }
  enum Decision: Equatable {
    /// Send a renewal to a member. This stream gets the reply too.
    case send
    /// A renewal is under way. This stream is answered after its reply.
    case wait
    case reply(Renewal)
  }
  struct Reply: Equatable {
    var stream: StreamID
    var ttl: Int64
  }

  struct Lease {
    var leader: StreamID?
    /// Streams that wait for the reply, one entry for each renewal that they sent.
    var waiting: [StreamID] = []
    /// The same for the renewals that arrived after the one under way was sent.
    var joined: [StreamID] = []
    /// A renewal is on its way to a member.
    var isPending = false
    /// The member's last reply, and when its renewal was sent.
    var ttl: Int64 = 0
    var since: Instant?
    /// When the renewal under way was sent.
    var sentAt: Instant
    /// The next reply counts for those who wait now, not for later renewals.
    var isInvalid = false
  }

  private(set) var leases: [Int64: Lease] = [:]
  /// Leases that a stream leads or waits for.
  private(set) var byStream: [StreamID: Set<Int64>] = [:]
  private let capacity: Int = Limits.GRPCProxy.rememberedLeases
  private var nextPurge: Instant = Instant(nanoseconds: .min)

  /// Leases with a renewal under way, in no order.
  var pendingLeases: [Int64] { leases.filter { $0.value.isPending }.map { $0.key } }

  /// A client sent a renewal.
  mutating func request(_ id: Int64, by stream: StreamID, at now: Instant) -> Decision {
    if let lease = leases[id], !lease.isPending, lease.leader != stream, let left = remaining(id, lease, now) {
      return .reply(left)
    }
    byStream[stream, default: []].insert(id)
    var lease = leases.removeValue(forKey: id) ?? Lease(sentAt: now)
    defer { leases[id] = lease }
    if lease.isPending {
      lease.joined.append(stream)
      return .wait
    }
    lease.waiting = [stream]
    lease.isPending = true
    lease.sentAt = now
    if let former = exchange(&lease.leader, with: stream), former != stream { unlink(former, id) }
    return .send
  }

  /// The remaining time by the last reply; nil once a new renewal is due.
  private func remaining(_ id: Int64, _ lease: Lease, _ now: Instant) -> Renewal? {
    guard lease.leader != nil, let since = lease.since else { return nil }
    let age = now - since
    guard age.nanoseconds * 3 < TimeSpan.seconds(lease.ttl).nanoseconds else { return nil }
    let passed = (age.nanoseconds + 999_999_999) / 1_000_000_000
    return lease.ttl > passed ? Renewal(lease: id, ttl: lease.ttl - passed) : nil
  }

  /// A member replied. Returns the replies for the streams, one for each renewal that is answered. If the lease is still pending
  /// afterwards, send another renewal.
  mutating func renewed(_ renewal: Renewal, at now: Instant) -> [Reply] {
    guard var lease = leases[renewal.lease], lease.isPending else { return [] }
    var replies = exchange(&lease.waiting, with: []).map { Reply(stream: $0, ttl: renewal.ttl) }
    let joined: [StreamID] = exchange(&lease.joined, with: [])
    lease.ttl = renewal.ttl
    // Counted from the sending: the member's own time began later.
    lease.since = renewal.ttl > 0 && !lease.isInvalid ? lease.sentAt : nil
    lease.isInvalid = false
    if let left = remaining(renewal.lease, lease, now), !joined.contains(where: { $0 == lease.leader }) {
      replies += joined.map { Reply(stream: $0, ttl: left.ttl) }
    } else if !joined.isEmpty {
      for stream in Set(replies.map(\.stream)).subtracting(joined) { unlink(stream, renewal.lease) }
      leases[renewal.lease] = Lease(leader: joined[0], waiting: joined, isPending: true, sentAt: now)
      return replies
    }
    lease.isPending = false
    for reply in replies where reply.stream != lease.leader { unlink(reply.stream, renewal.lease) }
    if lease.since == nil || lease.leader == nil || leases.count > capacity {
      if let leader = lease.leader { unlink(leader, renewal.lease) }
      leases[renewal.lease] = nil
      guard leases.count >= capacity, lease.sentAt >= nextPurge else { return replies }
      nextPurge = lease.sentAt + Limits.GRPCProxy.leasePurgeInterval
      invalidate()
    } else {
      leases[renewal.lease] = lease
    }
    return replies
  }

  private mutating func unlink(_ stream: StreamID, _ id: Int64) {
    byStream[stream]?.remove(id)
    if byStream[stream]?.isEmpty == true { byStream[stream] = nil }
  }

  /// A stream has ended. Where it led, the next one that waits leads.
  mutating func left(_ stream: StreamID) {
    for id in byStream.removeValue(forKey: stream) ?? [] {
      guard var lease = leases[id] else { continue }
      lease.waiting.removeAll { $0 == stream }
      lease.joined.removeAll { $0 == stream }
      if lease.leader == stream { lease.leader = lease.waiting.first ?? lease.joined.first }
      leases[id] = lease.isPending || lease.leader != nil ? lease : nil
    }
  }

  /// Forgets every reply: leases may have been revoked.
  mutating func invalidate() {
    for (id, lease) in leases {
      if lease.isPending {
        leases[id]?.since = nil
        leases[id]?.isInvalid = true
      } else {
        if let leader = lease.leader { unlink(leader, id) }
        leases[id] = nil
      }
    }
  }

  /// No reply will come to the renewals under way. Returns the streams that waited for one.
  mutating func failed() -> Set<StreamID> {
    var waited: Set<StreamID> = []
    for (id, lease) in leases where lease.isPending {
      waited.formUnion(lease.waiting + lease.joined)
      leases[id] = nil
      for stream in lease.waiting + lease.joined { unlink(stream, id) }
      if let leader = lease.leader { unlink(leader, id) }
    }
    return waited
  }
}
