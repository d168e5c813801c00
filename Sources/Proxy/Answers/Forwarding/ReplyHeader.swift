import EtcdBase
import EtcdWire

/// The `ResponseHeader` that every reply of etcd begins with.
package enum ReplyHeader {
  /// The revision in the first bytes of a reply; nil while the header is incomplete, 0 where there is none.
  package static func revision(in bytes: ByteSpan) -> Int64? {
    // Field 1, a message. Its length fits into one byte.
    guard let tag = bytes.first else { return nil }
    guard tag == 0x0A else { return 0 }
    guard bytes.count >= 2 else { return nil }
    let length = Int(bytes[1])
    guard length < 0x80 else { return 0 }
    guard bytes.count >= 2 + length else { return nil }
    return (try? ResponseHeader(decoding: bytes.extracting(2..<2 + length)))?.revision
  }

  /// The revision in a `RangeStreamResponse`; 0 in all but the last one.
  static func revision(inChunk chunk: ByteSpan) -> Int64 {
    var reader: WireReader = WireReader(chunk)
    guard (try? reader.tag()) == 0x0A, let reply: ByteSpan = try? reader.raw() else { return 0 }
    return revision(in: reply) ?? 0
  }
}
