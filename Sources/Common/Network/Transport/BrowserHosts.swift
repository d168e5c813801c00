import EtcdBase
import EtcdHTTP
import EtcdPlatform

/// Protects ports without TLS against DNS rebinding.
///
/// A web page can make its own host name resolve to this machine. The browser then treats the port as part of the page's site, and only
/// the `Host` field shows what has happened. Browsers may therefore use only names that a stranger's DNS zone cannot contain.
final class BrowserHosts {
  private let configured: Set<String>
  private let log: Log
  /// Read when a browser first needs them. DNS is not asked, because that would block the event loop.
  private lazy var ofMachine: Set<String> = BrowserHosts.names(
    of: System.current.hostName,
    hostsFile: String(utf8: contentsOfSystemFile("/etc/hosts", limit: Limits.Server.hostsFileBytes)))

  /// - Parameter names: see `ClientPortSettings.browserHosts`.
  init(_ names: [String], log: Log) {
    configured = Set(names.map(Self.canonical))
    self.log = log
  }

  /// If it returns false, the exchange has its reply.
  func admits(_ exchange: Exchange) -> Bool {
    if exchange.isGRPC || exchange.connection?.isSecure == true { return true }
    if Self.isAddress(exchange.authority) || !Self.isFromBrowser(exchange.headers) { return true }
    let host: String = Self.canonical(
      String(utf8: Bytes(exchange.authority.prefix { $0 != UInt8(ascii: ":") })))
    if allows(host) || Self.hasPassedProxy(exchange.headers) { return true }
    // One key for all names, because a page can use any number of them.
    log.paced(by: "rebinding")?(
      .warning, "rejecting a browser's request for \(goQuoted(host)) to prevent DNS rebinding attacks")
    PlainText.reply(
      exchange, 421,
      "Browsers may not use the host name \(goQuoted(host)) without TLS, because a foreign web page could have chosen it (DNS rebinding).\n"
        + "Use an IP address, localhost or an advertised name, or start this server with --host-whitelist '*,\(host)'.\n"
    )
    return false
  }

  private func allows(_ host: String) -> Bool {
    // Browsers resolve these names themselves (RFC 6761, section 6.3).
    if host == "localhost" || host.hasSuffix(".localhost") { return true }
    return configured.contains("*") || configured.contains(host) || ofMachine.contains(host)
  }

  /// Browsers parse a host of only digits and dots as an address.
  private static func isAddress(_ authority: Bytes) -> Bool {
    authority.first == UInt8(ascii: "[")
      || authority.allSatisfy {
        $0 == UInt8(ascii: ".") || (UInt8(ascii: "0")...UInt8(ascii: ":")).contains($0)
      }
  }

  /// A page can replace `User-Agent` in Firefox, and can make `Accept-Language` empty, but the field is always sent. It cannot set a field
  /// that begins with `Sec-`. Browsers send those only to secure origins, and then all of them.
  static func isFromBrowser(_ headers: HeaderList) -> Bool {
    if headers.contains("sec-fetch-site") { return true }
    // Node's fetch sends this field alone, and also `Accept-Language`.
    if headers.contains("sec-fetch-mode") { return false }
    if headers.contains("accept-language") { return true }
    // WebSocket libraries send an origin too. A page has no control over the fields of that handshake.
    if headers.contains("origin"), !headers.contains("upgrade") { return true }
    // For a browser whose user has configured no language.
    guard let agent = headers["user-agent"], agent.hasPrefix("Mozilla/") else { return false }
    return !agent.contains("PowerShell") && !agent.contains("(compatible;")
  }

  /// One of our proxies has accepted the name, which is then that of the proxy. A page cannot set `Via`.
  private static func hasPassedProxy(_ headers: HeaderList) -> Bool {
    headers.values("via").flatMap { $0.split(separator: " ") }.contains { word in
      let name: Substring = word.prefix { $0 != "," }
      return name.hasPrefix("etcd-") && name.count == 21 && name.dropFirst(5).allSatisfy(\.isHexDigit)
    }
  }

  /// The host name, its first label, and the names that share a line of the hosts file with it, such as the fully qualified one.
  static func names(of hostName: String, hostsFile: String) -> Set<String> {
    let own: Set<String> = [canonical(hostName), canonical(String(hostName.prefix { $0 != "." }))]
    let lines: [[String]] = hostsFile.split(whereSeparator: \.isNewline).map { line in
      line.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace).dropFirst().map { canonical(String($0)) }
    }
    return own.union(lines.filter { !own.isDisjoint(with: $0) }.joined())
  }

  private static func canonical(_ name: String) -> String {
    String(name.lowercased().dropLast(name.hasSuffix(".") ? 1 : 0))
  }
}
