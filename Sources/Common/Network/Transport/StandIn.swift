import EtcdBase
import EtcdHTTP

/// Handles the connections of a server that cannot serve yet. The first request of a connection decides what happens to it.
package struct StandIn {
  package enum Treatment {
    /// The stand-in responds over HTTP/1.1, and closes the connection.
    case answer
    /// The client waits as it would in the kernel's backlog. The decision is repeated once a second.
    case hold
    /// The connection is closed, so that the client fails over. After an error response to a write, it would not.
    case refuse
  }

  /// The beginning of a connection's first request.
  package struct Head {
    /// Without the query. It is `*` for HTTP/2, and empty if the client does not speak HTTP.
    package let path: String
    /// One of our proxies is checking whether it can send requests here.
    package let isProxyCheck: Bool

    /// Nil while the request line is incomplete.
    init?(_ input: Bytes) {
      let start = input.prefix(Limits.Server.probeHeadBytes)
      guard let first = start.first else { return nil }
      let mayBeMethod = (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(first)
      if mayBeMethod, !start.contains(UInt8(ascii: "\n")), start.count == input.count { return nil }
      let target = start.drop { $0 != UInt8(ascii: " ") }.dropFirst()
      path = mayBeMethod ? String(utf8: Bytes(target.prefix { !" ?".utf8.contains($0) })) : ""
      isProxyCheck = start.split(separator: UInt8(ascii: "\n")).contains {
        String(utf8: Bytes($0)).lowercased().hasPrefix("etcd-proxy-check:")
      }
    }
  }

  /// Refuses an HTTP/2 client: a GOAWAY frame with REFUSED_STREAM. It comes in place of the SETTINGS frame, after which gRPC would consider
  /// the connection ready and reset its backoff.
  static let http2Refusal: Bytes = [0, 0, 8, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 7]

  let context: ServerContext
  let treatment: (Head) -> Treatment

  package init(_ handler: any ExchangeHandler, treatment: @escaping (Head) -> Treatment) {
    (context, self.treatment) = (ServerContext(handler: handler), treatment)
  }
}
