import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTransport
import EtcdWire

/// Warns of unary calls that take longer than `--warning-unary-request-duration`.
///
/// As etcd 3.5: etcdserver/api/v3rpc/interceptor.go, logExpensiveRequestStats. Unlike there, the lines are limited: a member that is
/// late with thousands of calls must not spend its time on their log.
package final class SlowCallLog {
  private let limit: TimeSpan
  /// Whether all calls are slow now, for a reason that is logged elsewhere: there is no leader.
  private let isExplained: () -> Bool
  private let log: Log
  private var lines: TokenBucket
  private var skippedLines = 0

  /// Nil if `limit` is zero: no call is worth a warning.
  package init?(
    _ limit: TimeSpan, _ log: Log, at now: Instant, isExplained: @escaping () -> Bool = { false }
  ) {
    guard limit > .zero else { return nil }
    self.limit = limit
    self.isExplained = isExplained
    self.log = log.named("etcdserver/api/v3rpc")
    lines = TokenBucket(
      burst: Limits.Server.slowCallLineBurst, perSecond: Limits.Server.slowCallLinesPerSecond, at: now)
  }

  func record(_ call: ServerCall, at now: Instant) {
    let took = now - call.began
    guard took > limit, call.method.kind == .unary else { return }
    guard !isExplained(), lines.take(at: now) else { return skippedLines += 1 }
    let others = skippedLines > 0 ? "; \(skippedLines) others since the last such line" : ""
    skippedLines = 0
    let client = (call.exchange.connection?.owner as? Connection).map { "\($0.socket.peer)" }
    log(
      .warning,
      "\(call.method.path)\(client.map { " of \($0)" } ?? "") took \(GoDuration.text(took))\(others)",
      zap: ZapLine(
        .warning, "request stats", LogField("time spent", took), LogField("remote", client ?? ""),
        LogField("response type", call.method.path)))
  }
}
