import EtcdBase

/// The name of a log file: its sequence number and the first entry that it may hold, 16 hex digits each. As etcd 3.4:
/// wal/util.go.
struct WALName: Sendable {
  var sequence: UInt64
  var firstIndex: UInt64
  var text: String { "\(hex16(sequence))-\(hex16(firstIndex)).wal" }
}

extension WALName {
  /// Nil if the text is no such name.
  init?(_ text: String) {
    let characters = Array(text.utf8)
    guard characters.count == 37, characters[16] == UInt8(ascii: "-"), text.hasSuffix(".wal"),
      let sequence = number(hex16: characters[0..<16]), sequence < .max,
      let firstIndex = number(hex16: characters[17..<33])
    else { return nil }
    self.init(sequence: sequence, firstIndex: firstIndex)
  }
}

/// Reads a number in the name of a file: 16 hex digits. The standard conversion would also accept a sign.
package func number(hex16 digits: some Collection<UInt8>) -> UInt64? {
  guard digits.count == 16, digits.allSatisfy({ hexValue($0) != nil }) else { return nil }
  return UInt64(String(decoding: digits, as: UTF8.self), radix: 16)
}
