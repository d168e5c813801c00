import EtcdBase

/// Which endpoints a proxy prefers.
package struct EndpointSettings: Sendable, Equatable {
  /// Each is `HOST:PORT=WEIGHT`.
  package var weightTexts: [String] = []
  /// Others serve only when no near one can be reached.
  package var prefersNearest = false

  /// Shares by `host:port`.
  package var weights: [String: UInt16] {
    let pairs = weightTexts.compactMap { text -> (String, UInt16)? in
      guard let mark = text.lastIndex(of: "="), let weight = UInt16(text[text.index(after: mark)...]),
        weight > 0
      else { return nil }
      return (String(text[..<mark]), weight)
    }
    return Dictionary(pairs) { $1 }
  }

  /// Why the weights cannot be used; nil if they can.
  var fault: String? {
    if weightTexts.count == weights.keys.count(where: { splitHostPort($0) != nil }) { return nil }
    return "invalid --endpoint-weights \(goQuoted(weightTexts.joined(separator: ","))): "
      + "each must be HOST:PORT=WEIGHT, with a member's client address and a number from 1 to 65535"
  }
}
