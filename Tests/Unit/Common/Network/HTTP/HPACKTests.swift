import EtcdBase
import Testing

@testable import EtcdHTTP

/// Header compression. The examples are those of RFC 7541, appendix C.
@Suite struct HPACKTests {
  private struct Decoded: Equatable {
    var pseudo: [String] = []
    var fields: [String] = []
    var timeout: String?
  }

  private func decode(
    _ bytes: Bytes, _ kind: FieldBlock.Kind, with decoder: inout HPACKDecoder
  ) throws -> Decoded {
    let result = try bytes.withSpan { block throws(HPACK.Failure) in try decoder.decode(block, kind) }
    let (pseudo, fields) = (result.block.pseudo, result.block.fields)
    return Decoded(
      pseudo: kind == .request
        ? [pseudo.methodText, pseudo.authority, pseudo.path].map { String(utf8: $0) } : ["\(pseudo.status)"],
      fields: (0..<fields.count).map { "\(fields.name(at: $0)): \(fields.value(at: $0))" },
      timeout: result.timeout.map { String(utf8: $0) })
  }

  @Test(arguments: [
    [
      "828684410f7777772e6578616d706c652e636f6d", "828684be58086e6f2d6361636865",
      "828785bf400a637573746f6d2d6b65790c637573746f6d2d76616c7565",
    ],
    [
      "828684418cf1e3c2e5f23a6ba0ab90f4ff", "828684be5886a8eb10649cbf",
      "828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf",
    ],
  ])
  func `requests of the standard's examples, as they are and in Huffman's code`(blocks: [String]) throws {
    var decoder = HPACKDecoder()
    // Each is repeated: the second time it is recognised.
    for _ in 0..<2 {
      let found = try blocks.map { try decode(try #require(bytes(hex: $0)), .request, with: &decoder) }
      #expect(
        found.map(\.pseudo) == [
          ["GET", "www.example.com", "/"], ["GET", "www.example.com", "/"],
          ["GET", "www.example.com", "/index.html"],
        ])
      #expect(found.map(\.fields) == [[], ["cache-control: no-cache"], ["custom-key: custom-value"]])
      decoder = HPACKDecoder()
    }
  }

  @Test func `replies of the standard's examples displace each other's fields`() throws {
    // The table has 256 bytes, which the first block says.
    let blocks = [
      "3fe101" + "4803333032580770726976617465611d4d6f6e2c203231204f637420323031332032303a31333a323120474d54"
        + "6e1768747470733a2f2f7777772e6578616d706c652e636f6d",
      "4803333037c1c0bf",
      "88c1611d4d6f6e2c203231204f637420323031332032303a31333a323220474d54c05a04677a69707738"
        + "666f6f3d4153444a4b48514b425a584f5157454f50495541585157454f49553b206d61782d6167653d333630303b2076657273696f6e3d31",
    ]
    var decoder = HPACKDecoder()
    let found = try blocks.map { try decode(try #require(bytes(hex: $0)), .reply, with: &decoder) }
    #expect(found.map(\.pseudo) == [["302"], ["307"], ["200"]])
    let common = [
      "cache-control: private", "date: Mon, 21 Oct 2013 20:13:21 GMT", "location: https://www.example.com",
    ]
    #expect(found[0].fields == common && found[1].fields == common)
    #expect(
      found[2].fields == [
        "cache-control: private", "date: Mon, 21 Oct 2013 20:13:22 GMT", "location: https://www.example.com",
        "content-encoding: gzip", "set-cookie: foo=ASDJKHQKBZXOQWEOPIUAXQWEOIU; max-age=3600; version=1",
      ])
  }

  @Test func `what the encoder writes comes back, whatever was sent before`() throws {
    var random = SystemRandomNumberGenerator()
    var encoder = HPACKEncoder()
    var decoder = HPACKDecoder()
    for round in 0..<5_000 {
      var wanted = Decoded(pseudo: ["200"])
      let output = ByteWriterBox()
      if round % 500 == 499 { encoder.resize(to: [0, 100, 1_000, 4_096].randomElement(using: &random) ?? 0) }
      encoder.beginBlock(&output.writer)
      encoder.append(status: 200, to: &output.writer)
      for _ in 0..<Int.random(in: 0...6, using: &random) {
        let name = ["a", "token", "grpc-status", "content-type", "x-long"].randomElement(using: &random) ?? ""
        var value = ["", "0", "application/grpc", "\(round % 7)"].randomElement(using: &random) ?? ""
        if name == "x-long" { value = String(repeating: value, count: 40) }
        wanted.fields.append("\(name): \(value)")
        name.bytes.withSpan { name in
          value.bytes.withSpan { encoder.append(name, $0, to: &output.writer) }
        }
      }
      if Bool.random(using: &random) {
        wanted.timeout = "\(round % 40)m"
        "grpc-timeout".bytes.withSpan { name in
          "\(round % 40)m".bytes.withSpan { encoder.append(name, $0, to: &output.writer) }
        }
      }
      let found = try decode(output.writer.bytes, .reply, with: &decoder)
      guard found == wanted else { return #expect(found == wanted, "in round \(round)") }
    }
  }

  private final class ByteWriterBox { var writer = ByteWriter() }

  /// `grpc-timeout` as Go's client sends it: added to the table each time.
  private func timeout(_ value: String) -> Bytes {
    [0x40, 12] + "grpc-timeout".bytes + [UInt8(value.utf8.count)] + value.bytes
  }

  @Test func `a repeated block keeps its own timeout, and two timeouts stay two`() throws {
    var decoder = HPACKDecoder()
    let first = [0x88, 0x40, 1] + "a".bytes + [1] + "b".bytes
    #expect(
      try decode(first + timeout("1S"), .reply, with: &decoder)
        == Decoded(pseudo: ["200"], fields: ["a: b"], timeout: "1S"))
    // `a` is now the second newest entry, and one place older with each timeout.
    for (index, value) in zip(UInt8(63)..., ["2S", "3S", "4S"]) {
      #expect(
        try decode([0x88, 0x80 | index] + timeout(value), .reply, with: &decoder)
          == Decoded(pseudo: ["200"], fields: ["a: b"], timeout: value))
    }
    let doubled = try decode([0x88, 0x80 | 66] + timeout("5S") + timeout("6S"), .reply, with: &decoder)
    #expect(doubled == Decoded(pseudo: ["200"], fields: ["a: b", "grpc-timeout: 6S"], timeout: "5S"))
    let single = try decode([0x88, 0x80 | 68] + timeout("7S"), .reply, with: &decoder)
    #expect(single == Decoded(pseudo: ["200"], fields: ["a: b"], timeout: "7S"))
  }

  @Test(arguments: [
    ("80", "index 0"), ("be", "an entry that the table does not have"),
    ("ffffffffffff7f", "an endless number"),
    ("0085", "a name that is cut"), ("0001610a", "a value that is cut"),
    ("883fe11f", "a new size after a field"),
    ("3fe2ff03", "a table larger than allowed"), ("00016181ff", "padding of a whole byte"),
    ("00016184ffffffff", "Huffman's sign for the end"), ("0001618100", "padding with zeros"),
  ])
  func `malformed blocks are refused`(block: String, what: String) throws {
    let input = try #require(bytes(hex: block))
    #expect(throws: HPACK.Failure.self, "\(what)") {
      var decoder = HPACKDecoder()
      _ = try decode(input, .reply, with: &decoder)
    }
  }
}

@Suite struct LiveStreamsTests {
  @Test func `streams are found while others come and go`() {
    var streams = LiveStreams()
    var wanted: [Int32: MessageStream] = [:]
    var random = SystemRandomNumberGenerator()
    var id: Int32 = 1
    for _ in 0..<20_000 {
      if wanted.count < 40 && Int.random(in: 0..<5, using: &random) < 3 {
        // Peers may leave numbers out.
        id += 2 * Int32.random(in: 1...20, using: &random)
        let stream = MessageStream()
        streams.add(stream, id: id)
        wanted[id] = stream
      } else if let (_, stream) = wanted.randomElement(using: &random) {
        #expect(streams.remove(stream) && !streams.remove(stream))
        wanted[stream.id] = nil
      }
      guard streams.count == wanted.count, wanted.allSatisfy({ streams.find($0.key) === $0.value }) else {
        return #expect(Bool(false), "a stream is lost")
      }
      #expect(streams.find(id + 2) == nil && streams.find(0) == nil)
    }
  }
}
