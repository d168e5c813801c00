import NIOCore

/// The address of a member or a proxy.
struct Endpoint: Hashable, Sendable, CustomStringConvertible {
  enum Address: Hashable, Sendable {
    case name(String, port: Int)
    case ipv4(String, port: Int)
    case ipv6(String, port: Int)
    case socket(path: String)
  }

  let address: Address
  let usesTLS: Bool

  /// - Parameter requiresTLS: the client has a TLS configuration, so a URL without TLS is a mistake that could expose a password.
  init(_ url: String, requiresTLS: Bool) throws(EtcdError) {
    func invalid(_ reason: String) -> EtcdError {
      EtcdError(.invalidArgument, "the endpoint \"\(url)\" \(reason)")
    }
    var (scheme, rest) = (requiresTLS ? "https" : "http", url[...])
    if let colon = url.firstIndex(of: ":"), url[colon...].hasPrefix("://") {
      (scheme, rest) = (url[..<colon].lowercased(), url[colon...].dropFirst(3))
    }
    guard ["http", "https", "unix", "unixs"].contains(scheme) else {
      throw invalid("must begin with http://, https://, unix:// or unixs://")
    }
    usesTLS = scheme.hasSuffix("s")
    guard usesTLS || !requiresTLS else {
      throw invalid("does not use TLS, although the client has a TLS configuration")
    }
    if scheme.hasPrefix("unix"), !rest.isEmpty {
      address = .socket(path: String(rest))
    } else {
      guard let parsed = Self.address(rest.hasSuffix("/") ? rest.dropLast() : rest, defaultPort: 2379) else {
        throw invalid("must have the form scheme://host:port. Pass several endpoints as separate strings")
      }
      address = parsed
    }
  }

  /// Parses `host`, `host:port` and `[address]:port`.
  static func address(_ text: Substring, defaultPort: Int) -> Address? {
    var (host, port) = (text, defaultPort)
    if !text.hasSuffix("]"), let colon = text.lastIndex(of: ":") {
      guard let number = UInt16(text[colon...].dropFirst()), number > 0 else { return nil }
      (host, port) = (text[..<colon], Int(number))
    }
    if host.hasPrefix("["), host.hasSuffix("]") {
      let literal = String(host.dropFirst().dropLast())
      guard case .v6? = try? SocketAddress(ipAddress: literal, port: port) else { return nil }
      return .ipv6(literal, port: port)
    }
    guard !host.isEmpty, host.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-._".contains($0)) })
    else { return nil }
    let isLiteral = (try? SocketAddress(ipAddress: String(host), port: port)) != nil
    return isLiteral ? .ipv4(String(host), port: port) : .name(String(host), port: port)
  }

  var description: String {
    let secure = usesTLS ? "s" : ""
    return switch address {
    case .name(let host, let port), .ipv4(let host, let port): "http\(secure)://\(host):\(port)"
    case .ipv6(let host, let port): "http\(secure)://[\(host)]:\(port)"
    case .socket(let path): "unix\(secure)://\(path)"
    }
  }
}
