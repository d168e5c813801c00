import EtcdBase
import EtcdHTTP
import EtcdTelemetry

/// `PUT /config/local/log` sets the log level until the next start.
/// As etcd 3.4: etcdserver/api/etcdhttp/base.go, logHandleFunc, which changes only the log in capnslog's format.
struct LogLevelPage {
  let log: Log

  func handle(_ request: PageRequest, _ body: Bytes) {
    guard let name = Self.level(in: body) else { return refuse(request, "Invalid json body") }
    guard let level = LogLevel(capnslogName: name.uppercased()) else {
      return refuse(request, "Invalid log level " + name)
    }
    guard let sink = log.sink as? DescriptorLogSink else {
      return refuse(request, "the log of this process has no level that could be changed")
    }
    let fullName: String = ["TRACE", "5", "T"].contains(name.uppercased()) ? "TRACE" : "\(level)".uppercased()
    log(.notice, "globalLogLevel set to \(goQuoted(fullName))")
    sink.setLevelOfAll(level)
    request.exchange.respond(204)
  }

  /// The field `Level` of the first JSON value, in any case; empty if there is no such field. Nil: the body is no JSON.
  static func level(in body: Bytes) -> String? {
    let first = body.withSpan { buffer in
      var parser = JSONParser(buffer)
      return try? parser.next()
    }
    guard let value = first else { return nil }
    if value.isNull { return "" }
    guard let members = value.members else { return nil }
    guard let field = members.last(where: { $0.name.lowercased() == "level" }) else { return "" }
    return field.value.isNull ? "" : field.value.string
  }

  private func refuse(_ request: PageRequest, _ text: String) {
    let body: Bytes = JSONValue(["message": .string(text)]).serialized()
    request.exchange.respond(400, ["content-type": "application/json"], body: body)
  }
}
