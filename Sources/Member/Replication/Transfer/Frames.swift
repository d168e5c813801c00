import EtcdBackend
import EtcdBase

/// Splits a body into messages, each of which is preceded by its length in eight bytes.
struct Frames {
  /// The bytes after the last complete message.
  var rest: Bytes = []

  static func head(of message: Bytes) -> Bytes { MetaKey.encode(UInt64(message.count)) }

  /// Nil until the next message is complete.
  mutating func next() throws(TransferFailure) -> Bytes? {
    guard let length = rest.prefix(8).withSpan(MetaKey.decode) else { return nil }
    guard length <= Limits.Peer.snapshotMessageBytes else {
      throw TransferFailure(
        .notUnderstood, "the snapshot message is longer than \(Limits.Peer.snapshotMessageBytes) bytes")
    }
    let end = 8 + Int(length)
    guard rest.count >= end else { return nil }
    defer { rest.removeFirst(end) }
    return Bytes(rest[8..<end])
  }
}
