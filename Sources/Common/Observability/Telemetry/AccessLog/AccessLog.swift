import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdSettings
import EtcdTransport

/// Writes a line for each request of a client when it is over (`--access-log`).
///
/// The lines hold no value, password or token. So they also leave out the query, where v2 clients send values.
package final class AccessLog {
  private let loop: EventLoop
  private let format: AccessLogEntry.Format
  private let writer: LineWriter
  private let log: Log
  private var ticker: Timer?
  private var line = Bytes()

  /// Nil without `--access-log`.
  package static func open(
    _ settings: ClientPortSettings, _ loop: EventLoop, _ log: Log
  ) throws(LogSinkFailure) -> AccessLog? {
    if settings.accessLog.isEmpty { return nil }
    return try AccessLog(settings, loop, log)
  }

  private init(_ settings: ClientPortSettings, _ loop: EventLoop, _ log: Log) throws(LogSinkFailure) {
    self.loop = loop
    self.log = log
    format = AccessLogEntry.Format(rawValue: settings.accessLogFormat) ?? .text
    writer = try LineWriter(settings.accessLog, loop)
    ticker = Timer(loop, every: .seconds(1)) { [unowned self] in reportLosses() }
  }

  package func record(_ exchange: Exchange, from client: SocketAddress, certificateName: String) {
    // Proxies with tenants send these continuously.
    if let route = LedgerRoute(exchange), route != .compact, exchange.grpcStatus == 0 { return }
    var entry = AccessLogEntry(exchange, from: client, now: loop.clock, wallNanoseconds: loop.wallNanoseconds)
    if entry.user.isEmpty { entry.user = certificateName }
    line.removeAll(keepingCapacity: true)
    entry.append(to: &line, format)
    writer.write(line)
  }

  private func reportLosses() {
    guard let losses = writer.takeLosses() else { return }
    log(
      .warning, "lines lost from the access log: \(losses.count) (\(losses.reason))",
      zap: ZapLine(
        .warning, "lines lost from the access log", LogField("lines", losses.count),
        LogField("reason", losses.reason)))
  }

  /// Opens the file again, for a tool that has renamed it.
  package func reopen() { writer.reopen(log) }

  /// Writes the last lines. Call after the last request.
  package func close() {
    ticker = nil
    writer.close()
    reportLosses()
  }
}
