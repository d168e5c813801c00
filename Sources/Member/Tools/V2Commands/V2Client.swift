import EtcdBase
import EtcdCLI
import EtcdEvent
import EtcdHTTP
import EtcdTransport

/// HTTP client of the v2 API. Tries one member after another until one replies. Each request uses a new connection.
///
/// As etcd 3.4: client/client.go, httpClusterClient. That client also sends most writes to the next member after a timeout or a server error,
/// and so may execute them twice.
final class V2Client {
  /// As etcd 3.4: etcdctl/ctlv2/command/util.go, defaultDialTimeout.
  static let dialTimeout = TimeSpan.seconds(30)

  struct Query {
    var method: String
    /// Not escaped. `request` escapes it.
    var path: String
    var parameters: [(name: String, value: String)] = []
    var body: Bytes?
    var contentType = ""
    /// A long poll: it has no timeout.
    var isWait = false

    var writes: Bool { method != "GET" }
    /// Its error is only the last member's reason. As etcd 3.4: client/keys.go, oneShotCtxValue.
    var hasShortError: Bool {
      method == "DELETE" && path.hasPrefix("/v2/keys") || parameters.contains { $0 == ("prevExist", "false") }
    }
  }

  typealias Reply = PeerFetch.Reply

  private let dialer: V2Dialer
  private var members: [EndpointURL]
  private var pinned = 0
  private let headerTimeout: TimeSpan
  private let totalTimeout: TimeSpan
  var isDebugging = false
  /// `user:password`. The first is sent, and a second one replaces it if it is refused. Empty: no authentication.
  var credentials: [String] = []

  init(_ dialer: V2Dialer, _ endpoints: [EndpointURL], headerTimeout: TimeSpan, totalTimeout: TimeSpan) {
    self.dialer = dialer
    members = endpoints.shuffled()
    self.headerTimeout = headerTimeout
    self.totalTimeout = totalTimeout
  }

  var endpoints: [String] { members.map(\.text) }

  /// Replaces the endpoints by the client URLs that the members advertise. The list never leads away from TLS.
  func sync() throws(V2Fault) {
    let advertised: [EndpointURL] = try Self.urls(V2Members.fetch(self).flatMap(\.clientURLs))
    if advertised.isEmpty { throw .noEndpoints }
    let requiresTLS: Bool = members.allSatisfy(\.scheme.isSecure)
    let found: [EndpointURL] = advertised.filter { $0.scheme.isSecure || !requiresTLS }
    guard !found.isEmpty, Set(found) != Set(members) else { return }
    members = found.shuffled()
    pinned = 0
  }

  static func urls(_ texts: [String]) throws(V2Fault) -> [EndpointURL] {
    do throws(EndpointURL.Failure) { return try texts.map(EndpointURL.init(parsing:)) } catch {
      throw .other(error.text)
    }
  }

  /// Sends a request with JSON or without a body, and returns the JSON of the reply; an empty object if it has none.
  ///
  /// Throws unless the status is in `good`: the server's message if the status `hasMessage`, else the status.
  func json(
    _ method: String, _ path: String, _ content: JSONValue? = nil, good: Set<Int> = [200],
    hasMessage: (Int) -> Bool = { _ in false }
  ) throws(V2Fault) -> JSONValue {
    let type: String = content == nil ? "" : "application/json"
    let reply: Reply = try perform(
      Query(method: method, path: path, body: content?.serialized(), contentType: type))
    if good.contains(reply.status) { return reply.body.isEmpty ? .object([]) : try Self.json(of: reply) }
    guard hasMessage(reply.status) else { throw .other("unexpected status code \(reply.status)") }
    throw .other(try Self.json(of: reply)["message"]?.string ?? "")
  }

  static func json(of reply: Reply) throws(V2Fault) -> JSONValue {
    do throws(JSONError) { return try JSONValue(parsing: reply.body) } catch { throw .other("\(error)") }
  }

  /// Returns the first reply that is not a server error. The caller checks its status.
  func perform(_ query: Query) throws(V2Fault) -> Reply {
    let limit = query.isWait || totalTimeout <= .zero ? nil : dialer.loop.clock + totalTimeout
    var reasons: [String] = []
    var isConnection = true
    var hasReply = false
    for attempt in members.indices {
      let place = (pinned + attempt) % members.count
      let member = members[place]
      // A write cannot fail over once it is sent, so a read first shows whether this member responds.
      let absence = query.writes && attempt < members.count - 1 ? failedProbe(of: member, limit: limit) : nil
      let outcome = absence ?? send(query, to: member, limit: limit)
      if let limit, dialer.loop.clock >= limit { throw .deadline }
      switch outcome {
      case .success(let reply) where reply.status == 401 && credentials.count > 1:
        credentials.removeFirst()
        return try perform(query)
      case .success(let reply) where reply.status / 100 != 5:
        pinned = place
        return reply
      case .success(let reply):
        isConnection = false
        hasReply = true
        // A readonly proxy says where to write.
        let advice: String? = reply.status == 501 ? (try? Self.json(of: reply))?["message"]?.string : nil
        reasons.append(
          reply.status == 500 || reply.status == 503
            ? "client: etcd member \(member.text) has no leader"
            : "client: etcd member \(member.text) returns server error [\(reasonPhrase(reply.status))]"
              + (advice.map { ": " + $0 } ?? ""))
      case .failure(let failure):
        // As etcd 3.4: only failures to connect or to read count as connection errors.
        isConnection = isConnection && (failure.text.hasPrefix("dial ") || failure.text.hasPrefix("read"))
        reasons.append(
          failure.text == "i/o timeout"
            ? "client: endpoint \(member.text) exceeded header timeout" : failure.text)
      }
      // Status 501 is the refusal of a readonly proxy. After any other failure, the write may have been executed.
      if query.writes, absence == nil, (try? outcome.get())?.status != 501 { break }
    }
    let advice: [String] = hasReply ? [] : dialer.advice(endpoints)
    if query.hasShortError {
      throw .other((reasons.suffix(1) + advice.map { "  \($0)" }).joined(separator: "\n"))
    }
    throw .unavailable(reasons, isConnection: isConnection, advice: advice)
  }

  /// Nil if the member responds without a server error.
  private func failedProbe(of member: EndpointURL, limit: Instant?) -> Result<Reply, PeerFetchFailure>? {
    let outcome = send(Query(method: "GET", path: "/version"), to: member, limit: limit)
    if case .success(let reply) = outcome, reply.status / 100 != 5 { return nil }
    return outcome
  }

  private func send(
    _ query: Query, to member: EndpointURL, limit: Instant?
  ) -> Result<Reply, PeerFetchFailure> {
    let request = request(query, to: member)
    var timeout: TimeSpan?
    if !query.isWait, headerTimeout > .zero { timeout = headerTimeout }
    if let limit { timeout = min(timeout ?? .seconds(3600), limit - dialer.loop.clock) }
    if isDebugging { describe(request, member) }
    return get(member, request, timeout: timeout)
  }

  /// Sends a request to one member.
  func get(_ member: EndpointURL, _ request: Request, timeout: TimeSpan?) -> Result<Reply, PeerFetchFailure> {
    let began: Instant = dialer.loop.clock
    let (dialer, url) = dialer.route(to: member, timeout: timeout ?? Self.dialTimeout)
    let timeout: TimeSpan? = timeout.map { max(.zero, $0 - (dialer.loop.clock - began)) }
    return dialer.loop.wait {
      PeerFetch(dialer, url, request, timeout: timeout, limit: Limits.Etcdctl.v2ReplyBytes, $0)
    }
  }

  private func request(_ query: Query, to member: EndpointURL) -> Request {
    var path = PercentEncoding.path(query.path.utf8)
    if !query.parameters.isEmpty { path += "?" + String(utf8: Self.form(query.parameters)) }
    var request = Request(query.method, path, authority: member.authority, scheme: member.scheme.rawValue)
    // A readonly proxy then says where to write.
    if query.writes { request.headers.add("accept", "*/*") }
    if !query.contentType.isEmpty { request.headers.add("content-type", query.contentType) }
    if let login = credentials.first {
      request.headers.add("authorization", "Basic \(Base64.encode(login.bytes))")
    }
    if let body = query.body { request.body = .bytes(body) }
    return request
  }

  private func describe(_ request: Request, _ member: EndpointURL) {
    var text = "cURL Command: curl -X \(request.method) \(member.text)\(request.path)"
    if case .bytes(let body) = request.body { text += " -d \(goQuoted(String(utf8: body)))" }
    Output.errorLine(text)
  }

  /// Encodes form fields, sorted by name. As Go: url.Values.Encode.
  static func form(_ fields: [(name: String, value: String)]) -> Bytes {
    fields.sorted { $0.name < $1.name }.map { name, value in
      "\(name)=\(PercentEncoding.component(value.utf8).replacing("%20", with: "+"))"
    }.joined(separator: "&").bytes
  }
}
