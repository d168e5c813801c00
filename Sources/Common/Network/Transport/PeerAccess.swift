import EtcdBase
import EtcdHTTP
import EtcdTLS

/// What a connection may request, according to the check of its address against its certificate.
enum PeerAccess {
  case full
  /// The client has the certificate for the name in `--join`, but not one of that name's addresses. This is normal for a proxy.
  case memberList(mismatch: TLSError)
  /// Such a client has requested something else. It may be a member whose DNS record is late, and members act on status codes (403 means
  /// "you were removed"). The connection is therefore closed without a response, as after any other failed address check.
  case rejected(TLSError)

  init(_ session: TLSSession?) { self = session?.addressMismatch.map { .memberList(mismatch: $0) } ?? .full }

  var isLimited: Bool { if case .full = self { false } else { true } }

  /// If it returns false, the exchange is finished, and the connection must be closed in place of the next flush.
  mutating func admits(_ exchange: Exchange) -> Bool {
    switch self {
    case .full: return true
    case .memberList where Self.isProxySurvey(exchange): return true
    case .memberList(let error), .rejected(let error):
      self = .rejected(error)
      exchange.respond(421)
      return false
    }
  }

  /// A request that names a member as its sender can also announce that member's history.
  private static func isProxySurvey(_ exchange: Exchange) -> Bool {
    exchange.method == .get && ["/members", History.path].contains(exchange.path)
      && !exchange.headers.contains("x-server-from")
  }
}
