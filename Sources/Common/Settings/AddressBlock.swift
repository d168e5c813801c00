import EtcdBase

/// A network such as `10.0.0.0/8`, or a single address.
package struct AddressBlock: Sendable, Equatable {
  /// Four or sixteen.
  private let bytes: Bytes
  private let prefixBits: Int

  /// Nil if the text is neither.
  package init?(_ text: String) {
    let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
    guard let bytes = addressBytes(parts[0]) else { return nil }
    let prefixBits = parts.count == 1 ? bytes.count * 8 : Int(parts[1])
    guard let prefixBits, (0...bytes.count * 8).contains(prefixBits) else { return nil }
    self.bytes = bytes
    self.prefixBits = prefixBits
  }

  /// - Parameter address: four or sixteen bytes.
  package func contains(_ address: Bytes) -> Bool {
    guard address.count == bytes.count else { return false }
    let whole = prefixBits / 8
    guard address[..<whole].elementsEqual(bytes[..<whole]) else { return false }
    let rest = prefixBits % 8
    return rest == 0 || (address[whole] ^ bytes[whole]) >> UInt8(8 - rest) == 0
  }
}
