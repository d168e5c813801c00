import EtcdBase
import Testing

@testable import EtcdWire

@Suite struct TranscriptionTests {
  @Test func `a hashed password has a JSON form`() throws {
    let request = AuthUserAddRequest(name: "a", password: "b", hashedPassword: "c")
    #expect(String(utf8: request.json()) == #"{"name":"a","password":"b","hashedPassword":"c"}"#)
  }

  @Test func `bytes that are no message are refused, and unknown fields passed over`() throws {
    let range = try #require(Method.atGateway("/v3/kv/range"))
    var output = ByteWriter()
    #expect(throws: DecodeError.self) {
      try unhex("0a05").withSpan { try range.transcribeReply($0, to: &output) }
    }
    output.removeAll()
    try unhex("20 05 f8 07 01").withSpan { try range.transcribeReply($0, to: &output) }
    #expect(String(utf8: output.bytes) == #"{"count":"5"}"#)
  }

  @Test(arguments: 0..<30)
  func `a range in pieces is the same object, wherever its fields are cut`(seed: Int) throws {
    var random = RandomMessages(random: SeededRandom(seed: UInt64(seed)))
    let response = random.rangeResponse()
    let parts: [RangeResponse] =
      [RangeResponse(header: response.header)] + response.kvs.map { RangeResponse(kvs: [$0]) }
      + [RangeResponse(more: response.more), RangeResponse(count: response.count)]
    var printer = ReplyTranscription(try #require(Method.at("/etcdserverpb.KV/Range")))
    var text = Bytes()
    var piece = Bytes()
    for part in parts {
      piece += part.encoded()
      guard random.flag() else { continue }
      var output = ByteWriter()
      try piece.withSpan { try printer.append($0, to: &output) }
      text += output.bytes
      piece = []
    }
    var output = ByteWriter()
    try piece.withSpan { try printer.append($0, to: &output) }
    printer.end(&output)
    #expect(String(utf8: text + output.bytes) == String(utf8: response.json()))
  }

  @Test func `every method of the gateway reads its request and prints its reply`() throws {
    for method in Method.all {
      let read = { try "{}".bytes.withSpan { try method.request(json: $0) } }
      guard !method.gatewayPaths.isEmpty else {
        #expect(throws: JSONMappingError.self) { try read() }
        continue
      }
      #expect(try read() == [], "\(method.path)")
      var output = ByteWriter()
      try method.transcribeReply(ByteSpan(), to: &output)
      #expect(output.bytes == "{}".bytes)
    }
    let put = try #require(Method.atGateway("/v3/kv/put"))
    let request = try #"{"key":"Zm9v"} x"#.bytes.withSpan { try put.request(json: $0) }
    #expect(request == PutRequest(key: "foo".bytes).encoded())
  }
}
