import EtcdBase
import EtcdEvent
import EtcdTLS
import Glibc

/// The reason why an outgoing connection was not made, or ended.
package enum ConnectionFailure: Error {
  /// The endpoint names no port.
  case missingPort(host: String)
  case unknownHost(Resolver.Failure)
  /// Refused, out of reach or timed out.
  case notConnected(EventError)
  /// A certificate, or no common version or protocol.
  case tls(TLSError)
  /// The port expects TLS, but this side does not use it.
  case expectsTLS
  /// The port uses HTTP/1.1, but HTTP/2 was expected.
  case notHTTP2
  /// The server is a member that cannot serve yet. It has processed no call.
  case notServing
  /// The server ended the connection (`errno` 0), or it broke.
  case lost(errno: Int32)
  case writeFailed(errno: Int32)
  /// No call is open, and the server or this side accepts no further one.
  case finished
  /// This side closed it.
  case closed

  /// The failure, if a server's first bytes cannot be HTTP/2; else nil.
  init?(unexpected bytes: ByteSpan) {
    if TLSError.isRecord(bytes) {
      self = .expectsTLS
    } else if bytes.starts(with: "HTTP/1.") {
      // Go and nginx reply so to plain text at a port of TLS.
      self = String(utf8: bytes).contains("HTTPS") ? .expectsTLS : .notHTTP2
    } else {
      return nil
    }
  }

  /// True if the connection was refused: the host is up, but no process listens at the address.
  package var isRefused: Bool {
    if case .notConnected(let error) = self { error.errno == ECONNREFUSED } else { false }
  }
}

extension ConnectionFailure: CustomStringConvertible {
  /// As Go words it.
  package var description: String {
    switch self {
    case .missingPort(let host): "dial tcp: address \(host): missing port in address"
    case .unknownHost(let failure): "dial tcp: \(failure)"
    case .notConnected(let error): error.description
    case .tls(let error): error.explained
    case .expectsTLS: "the server expects TLS"
    case .notHTTP2: "the server does not speak HTTP/2"
    case .notServing: "the member is not serving yet"
    case .lost(0): "EOF"
    case .lost(let code): "read: \(systemText(code))"
    case .writeFailed(let code): "write: \(systemText(code))"
    case .finished: "transport is closing"
    case .closed: "closed"
    }
  }
}
