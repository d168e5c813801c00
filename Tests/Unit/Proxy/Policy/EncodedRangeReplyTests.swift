import EtcdBase
import EtcdWire
import Testing

@testable import EtcdPolicy

struct EncodedRangeReplyTests {
  @Test func `the result equals that of decoding the reply`() throws {
    let namespace = Namespace("/blue/".bytes)
    // The lengths cross the point at which they need a second byte.
    let pairs = (0..<140).map {
      KeyValue(key: namespace.into(Bytes(repeating: 7, count: $0)), version: 1, value: [1])
    }
    var reply = RangeResponse(
      header: ResponseHeader(revision: 9), kvs: pairs + [KeyValue(key: [1]), KeyValue()], more: true, count: 500
    )
    let encoded = reply.encoded()
    namespace.out(&reply)
    let restored = try encoded.withSpan { try EncodedRangeReply.removing(namespace.prefix, from: $0) }
    #expect(restored == reply.encoded())
    #expect(throws: RPCStatus.self) {
      try encoded.dropLast(20).withSpan { try EncodedRangeReply.removing(namespace.prefix, from: $0) }
    }
  }
}
