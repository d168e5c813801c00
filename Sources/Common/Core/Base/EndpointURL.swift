/// A URL for listening, advertising or connecting: a scheme and `host:port`, without a path.
///
/// Parses, prints and reports errors as Go's `net/url` and etcd's `pkg/types` (urls.go).
package struct EndpointURL: Hashable, Comparable, Sendable {
  package enum Scheme: String, Sendable, CaseIterable {
    case http, https, unix, unixs
    /// True if the connection uses TLS.
    package var isSecure: Bool { self == .https || self == .unixs }
    /// True if the address is a path in the file system.
    package var isUnix: Bool { self == .unix || self == .unixs }
  }

  /// The reason why a text is not a valid endpoint; `text` is etcd's error.
  package struct Failure: Error, Hashable, Sendable {
    package let text: String
  }

  package let scheme: Scheme
  /// `host:port` as written, IPv6 in brackets. For unix sockets, the whole text is the socket's path, including any colon, as in etcd.
  package let authority: String
  /// Host without brackets, its zone decoded; may be empty (`http://:2380`).
  package let host: String
  /// Digits, or empty (`http://127.0.0.1:`).
  package let port: String
  /// The user, the query and the fragment. They have no effect and are kept for printing.
  private let user: String
  private let suffix: String

  /// The port as a number; nil if it is empty or above 65535.
  package var portNumber: UInt16? { UInt16(port) }

  /// The URL as Go prints it.
  package var text: String { "\(scheme.rawValue)://\(user)\(authority)\(suffix)" }

  package static func < (a: EndpointURL, b: EndpointURL) -> Bool {
    compareBytes(a.text.bytes, b.text.bytes) < 0
  }

  /// Adds brackets to an IPv6 host.
  package init(scheme: Scheme, host: String, port: String) {
    self.scheme = scheme
    self.host = host
    self.port = port
    authority = host.contains(":") ? "[\(host.replacing("%", with: "%25"))]:\(port)" : "\(host):\(port)"
    user = ""
    suffix = ""
  }

  /// Parses one URL. Ignores white space around it.
  package init(parsing input: String) throws(Failure) {
    let text = trimmed(input)
    let parts = try GoURL(parsing: text)
    guard let scheme = Scheme(rawValue: parts.scheme) else {
      throw Failure(text: "URL scheme must be http, https, unix, or unixs: \(text)")
    }
    // As etcd 3.6: any path may name a socket.
    let isPath: Bool = scheme.isUnix && !(parts.host + parts.path).isEmpty
    guard let (host, port) = splitHostPort(parts.host) ?? (isPath ? ("localhost", "") : nil) else {
      throw Failure(text: "URL address does not have the form \"host:port\": \(text)")
    }
    guard parts.path.isEmpty || isPath else { throw Failure(text: "URL must not contain a path: \(text)") }
    self.scheme = scheme
    self.host = decodingZone(host)
    self.port = port
    authority = parts.host + parts.path
    user = parts.user
    suffix = parts.suffix
  }

  /// Parses URLs separated by commas and sorts them. Keeps duplicates; for listening use `uniqueList`.
  package static func list(parsing text: String) throws(Failure) -> [EndpointURL] {
    try text.split(separator: ",", omittingEmptySubsequences: false)
      .map { part throws(Failure) in try EndpointURL(parsing: String(part)) }.sorted()
  }

  /// Parses URLs separated by commas, sorts them and removes duplicates.
  package static func uniqueList(parsing text: String) throws(Failure) -> [EndpointURL] {
    var urls: [EndpointURL] = []
    for url in try list(parsing: text) where urls.last != url { urls.append(url) }
    return urls
  }

  /// True if the host is an IP address, as listening requires.
  package var hasAddress: Bool { isAddress(withoutZone(host)) }
}

extension [EndpointURL] {
  /// The URLs separated by commas, as etcd prints a list.
  package var text: String { map(\.text).joined(separator: ",") }
}

/// True for an IPv4 or IPv6 address without a zone. As Go: net.ParseIP.
package func isAddress(_ text: String) -> Bool { addressBytes(text) != nil }

/// The host of a URL as the system knows it: `fe80::1%25eth0` is `fe80::1%eth0`.
package func decodingZone(_ host: String) -> String {
  host.hasSuffix("%25") ? host : host.replacing("%25", with: "%", maxReplacements: 1)
}

/// An IPv6 address without its zone, which means something on this machine only.
package func withoutZone(_ host: String) -> String {
  host.utf8.contains(UInt8(ascii: "%")) ? String(host.prefix { $0 != "%" }) : host
}

/// Splits `host:port` or `[host]:port`; nil for any other form. As Go: net.SplitHostPort.
package func splitHostPort(_ text: String) -> (host: String, port: String)? {
  guard let colon = text.lastIndex(of: ":") else { return nil }
  let port = text[text.index(after: colon)...]
  var host = text[..<colon]
  if host.first == "[" {
    guard host.last == "]", host.count >= 2 else { return nil }
    host = host.dropFirst().dropLast()
  } else if host.contains(":") {
    return nil
  }
  guard !host.contains("["), !host.contains("]"), !port.contains("["), !port.contains("]") else { return nil }
  return (String(host), String(port))
}

/// The parts of a URL that matter for an endpoint. As Go: net/url, parse.
private struct GoURL {
  private let text: String
  var scheme = ""
  var user = ""
  var host = ""
  var path = ""
  /// Query and fragment, including `?` and `#`.
  var suffix = ""

  init(parsing text: String) throws(EndpointURL.Failure) {
    self.text = text
    for byte in text.utf8 where byte < 0x20 || byte == 0x7F {
      throw failure("net/url: invalid control character in URL")
    }
    var rest = Substring(text)
    if let hash = rest.firstIndex(of: "#") {
      if rest.index(after: hash) < rest.endIndex { suffix = String(rest[hash...]) }
      rest = rest[..<hash]
    }
    guard let (scheme, afterScheme) = Self.cutScheme(rest) else { throw failure("missing protocol scheme") }
    self.scheme = scheme
    rest = afterScheme
    if let mark = rest.firstIndex(of: "?") {
      suffix = rest[mark...] + suffix
      rest = rest[..<mark]
    }
    if !rest.hasPrefix("/") {
      if !scheme.isEmpty { return }  // An opaque URL such as "localhost:2379" has no host at all.
      if rest.prefix(while: { $0 != "/" }).contains(":") {
        throw failure("first path segment in URL cannot contain colon")
      }
    }
    if rest.hasPrefix("//") && (!scheme.isEmpty || !rest.hasPrefix("///")) {
      rest = rest.dropFirst(2)
      let end = rest.firstIndex(of: "/") ?? rest.endIndex
      try parseAuthority(rest[..<end])
      rest = rest[end...]
    }
    path = String(rest)
  }

  private func failure(_ reason: String) -> EndpointURL.Failure {
    .init(text: "parse \(goQuoted(text)): \(reason)")
  }

  private static func cutScheme(_ text: Substring) -> (String, Substring)? {
    for (offset, byte) in text.utf8.enumerated() {
      switch byte {
      case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"): continue
      case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "+"), UInt8(ascii: "-"), UInt8(ascii: "."):
        if offset == 0 { return ("", text) }
      case UInt8(ascii: ":"):
        if offset == 0 { return nil }
        let scheme = String(text.prefix(offset)).lowercased()
        return (scheme, Substring(text.utf8.dropFirst(offset + 1)))
      default: return ("", text)
      }
    }
    return ("", text)
  }

  private mutating func parseAuthority(_ authority: Substring) throws(EndpointURL.Failure) {
    var hostPart = authority
    if let at = authority.lastIndex(of: "@") {
      user = String(authority[...at])
      hostPart = authority[authority.index(after: at)...]
    }
    var port: Substring = hostPart[(hostPart.lastIndex(of: ":") ?? hostPart.endIndex)...]
    if hostPart.hasPrefix("[") {
      guard let close = hostPart.lastIndex(of: "]") else { throw failure("missing ']' in host") }
      port = hostPart[hostPart.index(after: close)...]
    }
    guard Self.isPort(port) else { throw failure("invalid port \(goQuoted(String(port))) after host") }
    for character in hostPart.unicodeScalars where " \"<>\\^`{|}".unicodeScalars.contains(character) {
      if hostPart.hasPrefix("[") || !"<>\"".unicodeScalars.contains(character) {
        throw failure("invalid character \(goQuoted(String(character))) in host name")
      }
    }
    if let percent = hostPart.firstIndex(of: "%"), !hostPart.hasPrefix("[") {
      throw failure("invalid URL escape \(goQuoted(String(hostPart[percent...].prefix(3))))")
    }
    host = String(hostPart)
  }

  private static func isPort(_ text: Substring) -> Bool {
    text.isEmpty || (text.first == ":" && text.dropFirst().utf8.allSatisfy { $0 >= 0x30 && $0 <= 0x39 })
  }
}
