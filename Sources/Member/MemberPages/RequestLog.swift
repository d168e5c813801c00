import Base
import Event
import HTTP
import Transport

/// Logs each HTTP request to the client port at level debug, when the v2 API is on.
/// As etcd 3.4: v2http/http.go, requestLogger.
struct RequestLog {
  let log: Log
  let format: LogFormat

  func note(_ exchange: Exchange) {
    guard log.sink.accepts(.debug, package: log.package) else { return }
    let method = String(utf8: exchange.methodText)
    let target = String(utf8: exchange.target)
    let client = (exchange.connection?.owner as? Connection).map { "\($0.socket.peer)" } ?? ""
    guard format == .zap else { return log(.debug, "[\(method)] \(target) remote:\(client)") }
    log(
      .debug, "handling HTTP request", LogField("method", method), LogField("request-uri", target),
      LogField("remote-addr", client))
  }
}
