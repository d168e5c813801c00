import EtcdBase
import EtcdHTTP

/// Detects a connection whose server is frozen or unreachable, within a few seconds.
///
/// Servers close a connection that sends HTTP/2 pings this often, so it sends a gRPC health check. Any bytes from the server count as a
/// reply, including an error.
final class SilenceCheck: CallHandler {
  private var probe: Call?
  private var heardAt: Instant?
  /// Ticks are counted instead of time, so that a pause of this process is not blamed on the server.
  private var unansweredTicks: Int?

  /// Call it every `Limits.Client.tickInterval` while the channel is ready. Returns false if the channel needs to be replaced.
  func tick(_ channel: Channel, at now: Instant) -> Bool {
    if exchange(&heardAt, with: channel.lastReceived) != channel.lastReceived {
      unansweredTicks = nil
    }
    if let ticks = unansweredTicks {
      unansweredTicks = ticks + 1
      return !isSilent(channel)
    }
    let interval: TimeSpan = channel.hasCalls ? Limits.Client.probeInterval : Limits.Client.idleProbeInterval
    guard let heardAt, now - heardAt >= interval else { return true }
    cancel()
    probe = channel.open("/grpc.health.v1.Health/Check", timeout: nil, metadata: HeaderList(), self)
    guard let probe else { return false }
    probe.sendMessage(Bytes())
    probe.finish()
    unansweredTicks = 0
    return true
  }

  /// The last probe is overdue, and nothing else has arrived since.
  func isSilent(_ channel: Channel) -> Bool {
    unansweredTicks ?? 0 >= Limits.Client.probeTicks && heardAt == channel.lastReceived
  }

  func cancel() { probe.take()?.cancel() }

  func callBegan(_ call: Call) {}
  func callBody(_ call: Call, _ bytes: ByteSpan) { call.consumed(bytes.count) }
  func callEnded(_ call: Call) { if call === probe { probe = nil } }
  func callFailed(_ call: Call, _ failure: CallFailure) { callEnded(call) }
}
