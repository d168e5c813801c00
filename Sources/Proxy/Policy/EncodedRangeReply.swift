import EtcdBase
import EtcdWire

/// Removes a namespace from an encoded `RangeResponse` in one pass. Decoding a large list would block the other clients of the proxy for
/// several times as long.
enum EncodedRangeReply {
  private static var pairTag: UInt32 { 2 << 3 | 2 }
  private static var keyTag: UInt32 { 1 << 3 | 2 }

  static func removing(_ prefix: Bytes, from reply: ByteSpan) throws(RPCStatus) -> Bytes {
    var result = Bytes()
    result.reserveCapacity(reply.count)
    var reader = WireReader(reply)
    do throws(DecodeError) {
      while reader.remaining > 0 {
        let (start, tag) = (reply.count - reader.remaining, try reader.tag())
        if tag != pairTag {
          try reader.skip(tag)
        } else if try append(pair: reader.raw(), without: prefix, to: &result) {
          continue
        }
        result += reply.extracting(start..<(reply.count - reader.remaining))
      }
    } catch { throw RPCStatus(undecodable: error) }
    return result
  }

  /// Returns false if the key does not have the prefix. Members encode the key first.
  private static func append(pair: ByteSpan, without prefix: Bytes, to result: inout Bytes)
    throws(DecodeError) -> Bool
  {
    var reader = WireReader(pair)
    guard !pair.isEmpty, try reader.tag() == keyTag else { return false }
    let key = try reader.raw()
    guard key.starts(with: prefix) else { return false }
    let (keyBytes, otherBytes) = (key.count - prefix.count, reader.remaining)
    result.append(pairTag, length: otherBytes + (keyBytes > 0 ? 1 + WireSize.delimited(keyBytes) : 0))
    if keyBytes > 0 { result.append(keyTag, length: keyBytes) }
    result += pair.extracting(last: keyBytes + otherBytes)
    return true
  }
}

extension [UInt8] {
  /// The beginning of a field with a tag of one byte.
  fileprivate mutating func append(_ tag: UInt32, length: Int) {
    WireWriter.withTemporary(count: 1 + WireSize.varint(UInt64(length))) { writer in
      writer.tag(tag)
      writer.varint(UInt64(length))
    } use: {
      append(contentsOf: $0)
    }
  }
}
