import EtcdBase
import EtcdEvent
import EtcdWire

/// Keeps one lease alive. Renews it three times per TTL, over a stream that is reopened when it breaks. As etcd 3.4:
/// clientv3/lease.go. A long-lived client sends each renewal on a stream of its own, so that a late one can go to another endpoint.
package final class LeaseKeeper {
  private let client: Client
  private let id: Int64
  private let onReply: (LeaseKeepAliveResponse) -> Void
  private let onEnd: () -> Void
  private var stream: RPC?
  private var renewalTimer: Timer?
  private var expiryTimer: Timer?
  /// When the latest renewal was sent. Its TTL counts from then, because the reply may have been delayed.
  package private(set) var sentAt: Instant
  private var isOver = false
  /// The token was replaced since the last reply.
  private var hasNewToken: Bool = false

  /// Calls `onEnd` when the lease has expired, or may have because no renewal was confirmed for the length of its TTL.
  ///
  /// - Parameter ttl: the time that the lease has left now; nil if that is unknown.
  package init(
    _ client: Client, _ id: Int64, ttl: TimeSpan? = nil, onReply: @escaping (LeaseKeepAliveResponse) -> Void,
    onEnd: @escaping () -> Void
  ) {
    self.client = client
    self.id = id
    self.onReply = onReply
    self.onEnd = onEnd
    sentAt = client.now
    if let ttl { expiryTimer = later(ttl) { $0.finish() } }
    open()
  }

  deinit { stream?.cancel() }

  package func cancel() {
    isOver = true
    stream.take()?.cancel()
    renewalTimer = nil
    expiryTimer = nil
  }

  private func reopen(after failure: RPCFailure?) {
    client.renewToken(after: failure) { [weak self] failure in
      guard let self, !isOver else { return }
      if let failure { ended(failure) } else { open() }
    }
  }

  private func open() {
    guard client.longLivedBalancer == nil else { return renew() }
    stream = client.open(
      EtcdRPC.leaseKeepAlive, RPCOptions(requiresLeader: true),
      onMessage: { [weak self] in self?.received(try? LeaseKeepAliveResponse(decoding: $0)) },
      onEnd: { [weak self] in self?.ended($0) })
    renew()
  }

  private func renew() {
    sentAt = client.now
    let request = LeaseKeepAliveRequest(id: id)
    if let stream { return stream.send(request) }
    client.hedgedAttempt(EtcdRPC.leaseKeepAlive, request.encoded(), RPCOptions(requiresLeader: true)) {
      [weak self] result in
      switch result {
      case .success(let bytes): self?.received(try? LeaseKeepAliveResponse(decoding: bytes))
      case .failure(let failure): self?.ended(failure)
      }
    }
  }

  private func received(_ reply: LeaseKeepAliveResponse?) {
    guard !isOver, let reply else { return }
    if reply.ttl <= 0 { return finish() }
    hasNewToken = false
    onReply(reply)
    let ttl = TimeSpan.seconds(reply.ttl)
    let age = client.now - sentAt
    renewalTimer = later(max(.zero, TimeSpan(nanoseconds: ttl.nanoseconds / 3) - age)) { $0.renew() }
    // A first renewal can wait for a connection for longer than the TTL. The next one then tells whether the lease exists.
    if age < ttl { expiryTimer = later(ttl - age) { $0.finish() } }
  }

  private func ended(_ failure: RPCFailure?) {
    stream = nil
    guard !isOver else { return }
    let isHopeless =
      failure.map { $0.isFinal && $0.status.code != .cancelled && !client.wantsToken($0) } ?? false
    if isHopeless { return finish() }
    // Tokens expire regularly, and a short TTL leaves no time for a pause.
    if let failure, client.wantsToken(failure), !exchange(&hasNewToken, with: true) {
      renewalTimer = nil
      return reopen(after: failure)
    }
    renewalTimer = later(Limits.Client.streamRetryInterval) { $0.reopen(after: failure) }
  }

  private func later(_ span: TimeSpan, _ work: @escaping (LeaseKeeper) -> Void) -> Timer {
    Timer(client.loop, after: span) { [weak self] in if let self { work(self) } }
  }

  private func finish() {
    guard !isOver else { return }
    cancel()
    onEnd()
  }

  /// Renews a lease once. Fails with "requested lease not found" if it has expired. Waits for a member without a time limit.
  package static func once(
    _ client: Client, _ id: Int64, attempt: Int = 0,
    _ done: @escaping (Result<LeaseKeepAliveResponse, RPCFailure>) -> Void
  ) {
    var reply: LeaseKeepAliveResponse?
    let stream = client.open(
      EtcdRPC.leaseKeepAlive, RPCOptions(requiresLeader: true),
      onMessage: { reply = try? LeaseKeepAliveResponse(decoding: $0) },
      onEnd: { failure in
        if let reply {
          done(reply.ttl > 0 ? .success(reply) : .failure(RPCFailure(.leaseNotFound)))
        } else if let failure, client.wantsToken(failure), attempt < Limits.Client.attempts {
          client.renewToken(after: failure) { problem in
            if let problem { done(.failure(problem)) } else { once(client, id, attempt: attempt + 1, done) }
          }
        } else if let failure, failure.isFinal {
          done(.failure(failure))
        } else {
          once(client, id, attempt: attempt, done)
        }
      })
    stream.send(LeaseKeepAliveRequest(id: id))
    stream.finish()
  }
}
