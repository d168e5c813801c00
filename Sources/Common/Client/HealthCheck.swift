import Base
import HTTP
import Wire

/// Asks the endpoint of one connection again and again whether it can serve. The check needs no rights and no quorum: every etcd refuses a
/// call that requires a leader while it knows none.
final class HealthCheck: CallHandler {
  enum Health: String {
    case serving = "it serves"
    /// It has a leader, so its open calls may still succeed.
    case notServing = "it asks for no calls"
    case leaderless = "it has no leader"
    case silent = "it does not answer"
  }

  private(set) var health: Health = .serving
  /// When `health` last changed.
  private(set) var since: Instant
  private var call: Call?
  private var askedAt: Instant
  private var body: Bytes = []
  /// The reply that the next `step` looks at.
  private var reply: Health?

  init(now: Instant) { (since, askedAt) = (now, now) }

  /// Takes the last reply and asks again. Returns true if the health has changed.
  func step(_ channel: Channel, now: Instant) -> Bool {
    // A reply may wait behind others. Only a connection without any input is silent.
    let isSilent: Bool =
      call != nil && now - max(askedAt, channel.lastReceived ?? askedAt) >= Limits.Client.silentTime
    let found: Health = reply.take() ?? (isSilent ? .silent : health)
    if call == nil { ask(channel, now: now) }
    guard found != health else { return false }
    (health, since) = (found, now)
    return true
  }

  private func ask(_ channel: Channel, now: Instant) {
    (askedAt, body) = (now, [])
    call = channel.open(channel.request("/grpc.health.v1.Health/Check", metadata: ["hasleader": "true"]), self)
    call?.sendMessage([])
    call?.finish()
  }

  func callBody(_ call: Call, _ bytes: UnsafeRawBufferPointer) {
    call.consumed(bytes.count)
    if body.count < Limits.Page.bodyBytes { body += bytes }
  }

  func callEnded(_ call: Call) {
    self.call = nil
    let status: RPCStatus = RPCStatus(call.grpcStatus)
    let isRefusing: Bool =
      status.code == .unavailable || status.message == RPCStatus.notSupportedForLearner.message
    let says: HealthCheckResponse? = try? HealthCheckResponse(decoding: body.dropFirst(5))
    // An endpoint that does not know the call, such as another proxy, is there at least.
    reply =
      status == .noLeader ? .leaderless : isRefusing || says?.status == .notServing ? .notServing : .serving
  }

  func callFailed(_ call: Call, _ failure: CallFailure) { self.call = nil }
  func callBegan(_ call: Call) {}
  func callDrained(_ call: Call) {}
}
