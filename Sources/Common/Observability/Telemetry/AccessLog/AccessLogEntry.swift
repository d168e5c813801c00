import EtcdBase
import EtcdEvent
import EtcdHTTP

/// What the access log tells of one request. The fields have the names of nginx's variables.
struct AccessLogEntry {
  package enum Format: String { case text, json }

  /// When the request was over, in nanoseconds since 1970.
  var time: Int64 = 0
  var address = ""
  var port: UInt16 = 0
  /// The clients of proxies in front of this program, as those name them.
  var forwardedFor: String?
  /// As authenticated. Where only a member could check it, as the client claims.
  var user = ""
  var method = ""
  /// The path without its query.
  var path = ""
  var version = ""
  /// 0 if the client left before the reply's head.
  var status = 0
  var grpcStatus: Int?
  var receivedBytes = 0
  var sentBytes = 0
  var duration = TimeSpan.zero
  /// Nil if the request names no key.
  var keyPrefix: String?
  /// The endpoint that answered a proxy.
  var upstream: String?
}

extension AccessLogEntry {
  init(_ exchange: Exchange, from client: SocketAddress, now: Instant, wallNanoseconds: Int64) {
    time = wallNanoseconds
    (address, port) = client.network == "unix" ? ("unix:", 0) : (client.host, client.port)
    forwardedFor = exchange.headers["x-forwarded-for"].map { Self.shown($0.bytes[...]) }
    method = Self.shown(exchange.methodText[...])
    path = Self.shown(exchange.target.prefix(exchange.pathCount))
    version = exchange.isHTTP2 ? "HTTP/2.0" : "HTTP/1.1"
    status = exchange.status
    grpcStatus = exchange.isGRPC ? exchange.grpcStatus : nil
    receivedBytes = exchange.receivedBytes
    sentBytes = exchange.sentBytes
    duration = now - exchange.beganAt
    upstream = exchange.report.upstream
    let subject = RequestSubject(path: path, isGRPC: exchange.isGRPC, bodyStart: exchange.report.bodyStart)
    switch subject {
    case .key(let key): keyPrefix = Self.shown(key[..<key.withSpan { Key.prefixLength($0) }])
    case .user(let name): user = name
    case nil: break
    }
    if let name = exchange.report.user {
      user = name
    } else if user.isEmpty, let field = exchange.headers["authorization"] {
      user = BasicCredentials(field)?.name ?? ""
    }
  }

  /// Clients choose these texts, which may be as long as a head.
  private static func shown(_ text: ArraySlice<UInt8>) -> String {
    String(utf8: text.prefix(Limits.AccessLog.shownBytes))
  }

  // MARK: Lines

  func append(to out: inout Bytes, _ format: Format) {
    switch format {
    case .text: appendText(to: &out)
    case .json: appendJSON(to: &out)
    }
    out.append(0x0A)
  }

  /// The Common Log Format, which many tools read, and further fields with their names.
  private func appendText(to out: inout Bytes) {
    out += address.utf8
    out += " - ".utf8
    Self.appendEscaped(user.isEmpty ? "-" : user, escapesBlanks: true, to: &out)
    appendTime(to: &out)
    Self.appendEscaped(method, to: &out)
    out.append(0x20)
    Self.appendEscaped(path, to: &out)
    out += " \(version)\" \(status) \(sentBytes)".utf8
    if let grpcStatus { out += " grpc_status=\(grpcStatus)".utf8 }
    out += " body_bytes_received=\(receivedBytes) request_time=\(seconds)".utf8
    if let keyPrefix {
      out += " key_prefix=\"".utf8
      Self.appendEscaped(keyPrefix, to: &out)
      out.append(0x22)
    }
    if let upstream { out += " upstream_addr=\(upstream)".utf8 }
    if let forwardedFor {
      out += " http_x_forwarded_for=\"".utf8
      Self.appendEscaped(forwardedFor, to: &out)
      out.append(0x22)
    }
  }

  /// `[23/Nov/2026:09:25:40 +0000] "`.
  private func appendTime(to out: inout Bytes) {
    let shown = CivilTime(nanoseconds: time)
    out += " [".utf8
    out.append(digits: shown.date.day, width: 2)
    out += "/\(HTTPDate.months[shown.date.month - 1])/\(shown.date.year):".utf8
    shown.appendClock(to: &out)
    out += " +0000] \"".utf8
  }

  /// As nginx: quotes, backslashes and everything outside printable ASCII become `\xHH`.
  private static func appendEscaped(_ text: String, escapesBlanks: Bool = false, to out: inout Bytes) {
    for byte in text.utf8 {
      switch byte {
      case 0x22, 0x5C, 0..<0x20, 0x7F...: out += "\\x\(hex(CollectionOfOne(byte)))".utf8
      case 0x20 where escapesBlanks: out += "\\x20".utf8
      default: out.append(byte)
      }
    }
  }

  private func appendJSON(to out: inout Bytes) {
    var json = JSONWriter(escapesHTML: false)
    func append(_ lead: StaticString, _ value: String?) {
      guard let value else { return }
      json.raw(lead)
      json.string(value)
    }
    json.raw("{\"time\":\"" as StaticString)
    var text = Bytes()
    CivilTime(nanoseconds: time).append(to: &text, decimals: 6)
    json.raw(text)
    append("Z\",\"remote_addr\":", address)
    json.raw(",\"remote_port\":\(port)")
    append(",\"remote_user\":", user)
    append(",\"request_method\":", method)
    append(",\"uri\":", path)
    json.raw(",\"server_protocol\":\"\(version)\",\"status\":\(status)")
    if let grpcStatus { json.raw(",\"grpc_status\":\(grpcStatus)") }
    json.raw(",\"body_bytes_received\":\(receivedBytes),\"body_bytes_sent\":\(sentBytes)")
    json.raw(",\"request_time\":\(seconds)")
    append(",\"key_prefix\":", keyPrefix)
    append(",\"upstream_addr\":", upstream)
    append(",\"http_x_forwarded_for\":", forwardedFor)
    json.raw("}" as StaticString)
    out += json.bytes
  }

  /// The duration in seconds, to the microsecond: `0.000412`.
  private var seconds: String {
    let microseconds = max(0, duration.nanoseconds) / 1_000
    var text = "\(microseconds / 1_000_000).".bytes
    text.append(digits: Int(microseconds % 1_000_000), width: 6)
    return String(utf8: text)
  }
}
