import EtcdBase
import EtcdHTTP
import EtcdSettings

/// Restricts the pages of the client port by the host name of a request and by the origin of a web page.
/// As etcd 3.4: embed/serve.go, accessController, and etcdserver/server_access_control.go.
package struct AccessControl: Sendable {
  private let hosts: Set<String>
  private let origins: Set<String>
  private let allowsAnyOrigin: Bool
  /// True by default. The transport then checks only the names that browsers use.
  private let allowsAnyHost: Bool
  /// The header fields for replies that any origin may read.
  private let openFields: HeaderList = AccessControl.fields(allowing: "*")

  package init(_ settings: ClientPortSettings) {
    hosts = Set(settings.hostWhitelist)
    origins = Set(settings.corsOrigins.flatMap { [$0, Self.asBrowsersSend($0)] })
    allowsAnyHost = hosts.isEmpty || hosts.contains("*")
    allowsAnyOrigin = origins.contains("*")
  }

  /// Browsers write an origin in lower case, and without the default port (RFC 6454, section 6.2).
  private static func asBrowsersSend(_ origin: String) -> String {
    let text: String = origin.lowercased()
    let port: String = text.hasPrefix("https://") ? ":443" : text.hasPrefix("http://") ? ":80" : ""
    return text.hasSuffix(port) ? String(text.dropLast(port.count)) : text
  }

  /// True if requests without TLS may name this host.
  package func allows(host: String) -> Bool { allowsAnyHost || hosts.contains(host) }

  /// The header fields for browsers in the reply to a request; nil for none.
  package func fields(for exchange: Exchange) -> HeaderList? {
    if allowsAnyOrigin { return openFields }
    if origins.isEmpty { return Self.isBrowser(exchange) ? nil : openFields }
    return allowedOrigin(exchange.headers["origin"]).map { Self.fields(allowing: $0) }
  }

  /// True if a browser sent the request. By default only other clients get etcd's CORS fields. Browsers get none even without an
  /// `Origin` field, as when they load a picture: they may cache the reply and show it to a web page later.
  package static func isBrowser(_ exchange: Exchange) -> Bool {
    let headers = exchange.headers
    if headers.contains("origin") || headers.contains("sec-fetch-site") { return true }
    return headers.withValue("user-agent") { $0.starts(with: "Mozilla/") } ?? false
  }

  /// The value of `Access-Control-Allow-Origin`; nil if the origin may not use the pages.
  package func allowedOrigin(_ origin: String?) -> String? {
    if allowsAnyOrigin { return "*" }
    guard let origin, origins.contains(origin) else { return nil }
    return origin
  }

  /// True if the request comes from a web page of another host that `--cors` does not name. Only browsers send an origin.
  package func isForeign(_ exchange: Exchange) -> Bool {
    guard !allowsAnyOrigin, let origin = exchange.headers["origin"] else { return false }
    return !origins.contains(origin) && !Self.isOwn(origin, exchange.authority)
  }

  /// True if the origin is the requested host. Ignores the scheme, because a proxy may have removed TLS.
  package static func isOwn(_ origin: String, _ authority: Bytes) -> Bool {
    let origin = Bytes(origin.lowercased().utf8)
    let host = Bytes(String(utf8: authority).lowercased().utf8)
    return !host.isEmpty && ["http://", "https://"].contains { origin == $0.bytes + host }
  }

  /// Refuses unknown host names and changes by foreign web pages, replies to preflight requests, and sets the CORS fields of the
  /// reply. False if the exchange has its reply already.
  ///
  /// Browsers send forms and plain text to any host without a preflight request, and only hide the reply from the web page. So a
  /// foreign page's reads are served, as in etcd, but anything that may change data must be refused here.
  ///
  /// - Parameter usesTags: web pages may send `If-None-Match`, and read `ETag` and the fields beside it.
  package func admits(_ exchange: Exchange, _ log: Log, usesTags: Bool = false) -> Bool {
    guard admitsHost(exchange, log) else { return false }
    if let fields = fields(for: exchange) { exchange.replyFields = fields }
    if usesTags, exchange.headers.contains("origin"), let origin = allowedOrigin(exchange.headers["origin"]) {
      exchange.replyFields = Self.fields(allowing: origin, headers: ", if-none-match")
      exchange.replyFields.append([
        "access-control-expose-headers": "etag, etcd-revision, etcd-stale-seconds", "vary": "origin",
      ])
    }
    if exchange.method == .options {
      exchange.respond(200)
      return false
    }
    if exchange.method != .get, exchange.method != .head, isForeign(exchange) {
      PlainText.reply(exchange, 403, "Forbidden: --cors does not name the origin of this web page\n")
      return false
    }
    return true
  }

  /// Applies only `--host-whitelist`. False if the exchange has its reply already.
  package func admitsHost(_ exchange: Exchange, _ log: Log) -> Bool {
    guard !allowsAnyHost, exchange.connection?.isSecure == false else { return true }
    let host = Self.host(of: exchange.authority)
    if allows(host: host) { return true }
    log.paced(by: host)?(
      .warning, "rejecting HTTP request from \(goQuoted(host)) to prevent DNS rebinding attacks")
    PlainText.reply(exchange, 421, Self.refusal(of: host))
    return false
  }

  /// The host of an authority without its port. The whole text if it cannot be parsed. As etcd 3.4: pkg/httputil, GetHostname.
  package static func host(of authority: Bytes) -> String {
    let text = String(utf8: authority)
    guard let colon = text.lastIndex(of: ":") else { return text }
    let host = text[..<colon]
    if host.hasPrefix("["), host.hasSuffix("]") { return String(host.dropFirst().dropLast()) }
    return host.contains(":") || host.contains("[") || host.contains("]") ? text : String(host)
  }

  /// Go's refusal names it too, so it identifies a refused host in a reply of any member.
  package static let vulnerability: String = "CVE-2018-5702"

  package static func refusal(of host: String) -> String {
    """
    This member does not know itself by the host name of the request, and refuses it: a web page may have led a browser \
    here (DNS rebinding, \(vulnerability)).

    Either call it by HTTPS, where the name is proven, or start it with --host-whitelist \(goQuoted(host)) among the names \
    it may be called by.

    """
  }

  private static func fields(allowing origin: String, headers: String = "") -> HeaderList {
    [
      "access-control-allow-methods": "POST, GET, OPTIONS, PUT, DELETE", "access-control-allow-origin": origin,
      "access-control-allow-headers": "accept, content-type, authorization" + headers,
    ]
  }
}

extension Exchange {
  /// An OPTIONS request that is not a browser's preflight request. HAProxy's health checks use that method by default.
  package var isOptionsProbe: Bool { method == .options && !headers.contains("origin") }
}
