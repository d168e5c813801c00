import EtcdBase

/// An endpoint as an operator writes it: `host:port`, `http://host:port`, `https://host:port`, `unix://path`, `unix:path`.
/// As etcd 3.5: client/v3/internal/endpoint/endpoint.go, translateEndpoint.
package struct ClientEndpoint: Equatable, Sendable {
  package typealias Scheme = EndpointURL.Scheme

  /// As it was written.
  package let text: String
  /// Nil without one. Then the client's settings decide about TLS.
  package let scheme: Scheme?
  /// Host and port, or the path of a socket.
  package let authority: String

  package init(_ text: String) {
    self.text = text
    guard let mark = text.firstRange(of: "://") else {
      // gRPC's own form of a socket.
      let socket: Scheme? = text.hasPrefix("unix:") ? .unix : text.hasPrefix("unixs:") ? .unixs : nil
      scheme = socket
      authority = socket == nil ? text : String(text.drop { $0 != ":" }.dropFirst())
      return
    }
    let rest = text[mark.upperBound...]
    scheme = Scheme(rawValue: text[..<mark.lowerBound].lowercased())
    let part = scheme?.isUnix == true ? rest : rest.prefix { $0 != "/" && $0 != "?" && $0 != "#" }
    authority = scheme == nil ? "" : String(part)
  }

  package var isUnixSocket: Bool { scheme?.isUnix == true }

  /// The `:authority` of requests.
  package var requestAuthority: String { isUnixSocket ? "localhost" : authority }
  /// The host without brackets. The whole authority if there is no port.
  package var host: String {
    isUnixSocket ? "localhost" : decodingZone(splitHostPort(authority)?.host ?? authority)
  }
  package var port: UInt16? { splitHostPort(authority).flatMap { UInt16($0.port) } }
}
