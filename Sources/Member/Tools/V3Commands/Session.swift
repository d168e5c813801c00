import EtcdBase
import EtcdCLI
import EtcdEvent
import EtcdInternalClient
import EtcdV3Support
import EtcdWire

/// A lease that is kept alive while the command runs, for the keys of `lock` and `elect`. It is not revoked at the end,
/// but expires. As etcd 3.4: clientv3/concurrency/session.go.
final class Session {
  /// In seconds. Also replaces a TTL that is not positive. As etcd 3.4: defaultSessionTTL.
  static let standardTTL: Int64 = 60

  let lease: Int64
  /// The lease has ended, or is no longer renewed.
  private(set) var isExpired = false
  /// Work under the lease must begin to stop at this time, unless another renewal is confirmed first.
  private(set) var stopAt: Instant
  /// Work must have stopped at this time, which is shortly before the last confirmed TTL runs out.
  private(set) var deadline: Instant
  private var keeper: LeaseKeeper?

  init(_ invocation: Invocation, ttl: Int64 = standardTTL) throws(Failure) {
    invocation.isLongLived = true
    let client: Client = try invocation.client()
    let sentAt: Instant = invocation.loop.clock
    let query = LeaseGrantRequest(ttl: ttl > 0 ? ttl : Self.standardTTL)
    let grant = try invocation.call(EtcdRPC.leaseGrant, query, deadline: nil).reply()
    lease = grant.id
    stopAt = sentAt
    deadline = sentAt
    confirm(.seconds(grant.ttl), from: sentAt)
    keeper = LeaseKeeper(
      client, lease, ttl: .seconds(grant.ttl),
      onReply: { [unowned self] in confirm(.seconds($0.ttl), from: keeper?.sentAt ?? sentAt) },
      onEnd: { [unowned self] in isExpired = true })
  }

  /// A TTL counts from when its request was sent, because the reply may have been delayed.
  private func confirm(_ ttl: TimeSpan, from sentAt: Instant) {
    let margin: TimeSpan = min(TimeSpan(nanoseconds: ttl.nanoseconds / 12), Limits.Etcdctl.lockStopTime)
    deadline = max(deadline, sentAt + ttl - margin)
    stopAt = max(stopAt, sentAt + ttl - margin * 2)
  }
}

/// Reads the responses of one watch, one at a time.
final class WatchReader {
  private let invocation: Invocation
  private var updates: [WatchStream.Update] = []
  private var stream: WatchStream?

  init(_ invocation: Invocation, _ request: WatchCreateRequest) throws(Failure) {
    self.invocation = invocation
    let stream = WatchStream(try invocation.client()) { [unowned self] in updates.append($1) }
    self.stream = stream
    _ = stream.watch(request)
  }

  /// Returns the next response that has events, or nil after a signal. Throws if the watch ends.
  func next(_ interruption: Interruption?) throws(Failure) -> WatchResponse? {
    while true {
      invocation.loop.turn { !updates.isEmpty || interruption?.isRaised == true }
      if interruption?.isRaised == true { return nil }
      switch updates.removeFirst() {
      case .reply(let reply) where reply.compactRevision != 0:
        throw Failure(.error, RPCStatus.compacted.message)
      case .reply(let reply):
        if !reply.events.isEmpty { return reply }
      case .ended(let reason): throw Failure(.error, reason ?? "the watch was ended by the server")
      }
    }
  }
}
