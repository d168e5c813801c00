import EtcdBase

/// Which endpoints a proxy prefers.
package struct EndpointSettings: Sendable, Equatable {
  var weightTexts: [String] = []
  /// Others serve only when no near one can be reached.
  package var prefersNearest = false

  /// Shares in the order of `--endpoints`. Empty: all are equal.
  package var weights: [UInt16] { weightTexts.compactMap { UInt16($0) } }

  /// Shares by `host:port`, where the proxy finds its endpoints itself.
  package var namedWeights: [String: UInt16] {
    let pairs = weightTexts.compactMap { text -> (String, UInt16)? in
      guard let mark = text.lastIndex(of: "="), let weight = UInt16(text[text.index(after: mark)...]),
        weight > 0,
        splitHostPort(String(text[..<mark])) != nil
      else { return nil }
      return (String(text[..<mark]), weight)
    }
    return Dictionary(pairs) { $1 }
  }

  /// Why the weights cannot be used; nil if they can.
  func fault(among endpoints: [String], inDNS: Bool) -> String? {
    if weightTexts.isEmpty { return nil }
    guard weightTexts.count == weights.count, weights.allSatisfy({ $0 > 0 }) else {
      return "invalid endpoint-weights \(quoted): they must be numbers from 1 to 65535"
    }
    guard !inDNS, weights.count == endpoints.count else {
      return
        "endpoint-weights needs a weight for each of --endpoints; it does not go with --discovery-srv"
    }
    return nil
  }

  /// The same where the proxy finds its endpoints itself.
  var faultOfNames: String? {
    if weightTexts.count == namedWeights.count { return nil }
    return "invalid proxy-endpoint-weights \(quoted): "
      + "each must be HOST:PORT=WEIGHT, with a member's client address and a number from 1 to 65535"
  }

  private var quoted: String { goQuoted(weightTexts.joined(separator: ",")) }

  static let helpOfWeights =
    "Load-balancing weights from 1 to 65535, in the order of --endpoints, such as 5,1,1. If empty, endpoints are used round-robin."
  static let helpOfNamedWeights =
    "Load-balancing weights by member client address, such as 10.0.0.1:2379=5. Members that are not listed have weight 1."
  static let helpOfNearest =
    "Prefer the members with the lowest round-trip time, and fail over to others only if those are unreachable."
}
