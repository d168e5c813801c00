/// Why a name server's response gives no records.
package enum DNSFailure: Error, Hashable, Sendable, CustomStringConvertible {
  case noSuchHost
  /// The name exists, but has no such records.
  case noRecords
  /// The name server does not serve this name, now or later.
  case refused
  /// No name server replied, or it failed. A later query may succeed.
  case temporary(String)
  case malformed(String)

  package var description: String {
    switch self {
    case .noSuchHost: "no such host"
    case .noRecords: "no such record"
    case .refused: "the name server refuses to answer"
    case .temporary(let reason): reason
    case .malformed(let reason): "malformed response of the name server: \(reason)"
    }
  }
}

extension DNSFailure {
  /// The name server has said that there are no such records. Any other failure leaves that unknown.
  package var isAnswer: Bool { self == .noSuchHost || self == .noRecords }
}
