import EtcdBase
import EtcdEvent
import Testing

@testable import EtcdDiscovery

/// Builds a name server's response byte by byte.
struct DNSMessageBuilder {
  var bytes = Bytes()
  private var count = 0

  init(question: String, code: UInt8 = 0, flags: UInt8 = 0x81) {
    bytes = [0, 1, flags, 0x80 | code, 0, 1, 0, 0, 0, 0, 0, 0] + Self.name(question) + [0, 33, 0, 1]
  }

  static func name(_ text: String) -> Bytes {
    text.split(separator: ".").flatMap { [UInt8($0.utf8.count)] + Bytes($0.utf8) } + [0]
  }

  mutating func add(owner: Bytes, kind: UInt8, ttl: UInt32 = 60, family: UInt8 = 1, data: Bytes) {
    bytes += owner + [0, kind, 0, family]
    withUnsafeBytes(of: ttl.bigEndian) { bytes += $0 }
    bytes += [UInt8(data.count >> 8), UInt8(data.count & 255)] + data
    count += 1
    bytes[7] = UInt8(count)
  }

  mutating func service(
    _ owner: String, _ target: String, port: UInt8 = 80, priority: UInt8 = 0, weight: UInt8 = 0,
    ttl: UInt32 = 60
  ) {
    add(
      owner: Self.name(owner), kind: 33, ttl: ttl,
      data: [0, priority, 0, weight, 0, port] + Self.name(target))
  }

  mutating func alias(_ owner: String, _ target: String, ttl: UInt32 = 60) {
    add(owner: Self.name(owner), kind: 5, ttl: ttl, data: Self.name(target))
  }
}

@Suite struct DNSResponseTests {
  @Test func `records of the queried name in any case, with the shortest time to live`() throws {
    var message = DNSMessageBuilder(question: "_S._tcp.Test")
    message.service("_s._TCP.test", "N1.test", port: 7, priority: 3, weight: 9, ttl: 90)
    message.service("_s._tcp.test", "n2.test", ttl: 30)
    message.service("other.test", "evil.test", ttl: 1)
    let answer = try DNSResponse(parsing: message.bytes)
    #expect(
      answer.content
        == .services(
          [
            SRVRecord(priority: 3, weight: 9, port: 7, target: "N1.test"),
            SRVRecord(priority: 0, weight: 0, port: 80, target: "n2.test"),
          ], seconds: 30))
  }

  @Test func `aliases are followed inside the response; the last one is returned if its records are missing`()
    throws
  {
    var message = DNSMessageBuilder(question: "a.test")
    message.alias("a.test", "b.test", ttl: 5)
    message.alias("b.test", "c.test")
    #expect(try DNSResponse(parsing: message.bytes).content == .alias("c.test", seconds: 5))
    message.service("c.test", "n.test")
    guard case .services(let found, 5) = try DNSResponse(parsing: message.bytes).content else {
      return #expect(Bool(false))
    }
    #expect(found.map(\.target) == ["n.test"])
  }

  @Test func `aliases in a circle end`() {
    var message = DNSMessageBuilder(question: "a.test")
    message.alias("a.test", "b.test")
    message.alias("b.test", "a.test")
    #expect(throws: DNSFailure.malformed("more than 8 aliases")) { try DNSResponse(parsing: message.bytes) }
  }

  @Test func `names may be compressed; a pointer to itself or beyond the end is refused`() throws {
    var message = DNSMessageBuilder(question: "s.test")
    message.add(owner: [0xC0, 12], kind: 33, data: [0, 0, 0, 0, 0, 1, 1, 0x6E, 0xC0, 14])
    guard case .services(let found, _) = try DNSResponse(parsing: message.bytes).content else {
      return #expect(Bool(false))
    }
    #expect(found.map(\.target) == ["n.test"])
    for pointer in [UInt8(message.bytes.count), 255] {
      var bad = message
      bad.add(owner: [0xC0, pointer], kind: 33, data: [0, 0, 0, 0, 0, 1, 0])
      #expect(throws: DNSFailure.malformed("a record cannot be parsed")) { try DNSResponse(parsing: bad.bytes) }
    }
  }

  @Test func `response codes without records`() {
    #expect(throws: DNSFailure.noSuchHost) {
      try DNSResponse(parsing: DNSMessageBuilder(question: "a", code: 3).bytes)
    }
    #expect(throws: DNSFailure.temporary("server misbehaving")) {
      try DNSResponse(parsing: DNSMessageBuilder(question: "a", code: 2).bytes)
    }
    #expect(throws: DNSFailure.noRecords) { try DNSResponse(parsing: DNSMessageBuilder(question: "a").bytes) }
    var refusal = DNSMessageBuilder(question: "a")
    refusal.service("a", "")  // "." as target: not to be had
    #expect(throws: DNSFailure.noRecords) { try DNSResponse(parsing: refusal.bytes) }
  }

  @Test func `truncated responses, queries and names that no host can have are refused`() {
    let bad: [(DNSMessageBuilder, String)] = [
      (DNSMessageBuilder(question: "a", flags: 0x83), "it is truncated"),
      (DNSMessageBuilder(question: "a", flags: 0x01), "it is a query"),
    ]
    for (message, reason) in bad {
      #expect(throws: DNSFailure.malformed(reason)) { try DNSResponse(parsing: message.bytes) }
    }
    for byte in [UInt8(0x20), 0x2F, 0x40, 0x3A, 0x00, 0xFF] {
      var message = DNSMessageBuilder(question: "a")
      message.add(owner: DNSMessageBuilder.name("a"), kind: 33, data: [0, 0, 0, 0, 0, 1, 1, byte, 0])
      #expect {
        try DNSResponse(parsing: message.bytes)
      } throws: {
        if case .malformed(let reason)? = $0 as? DNSFailure {
          reason.contains("a host name cannot have")
        } else {
          false
        }
      }
    }
  }

  @Test func `a response cut anywhere is refused; one with changed bytes never traps`() throws {
    var message = DNSMessageBuilder(question: "_etcd-server._tcp.example.test")
    message.alias("_etcd-server._tcp.example.test", "b.test")
    message.add(owner: [0xC0, 12], kind: 46, data: [1, 2, 3])
    message.service("b.test", "n1.example.test", ttl: 0x8000_0001)
    #expect(
      try DNSResponse(parsing: message.bytes).content
        == .services([SRVRecord(priority: 0, weight: 0, port: 80, target: "n1.example.test")], seconds: 0))
    for count in 0..<message.bytes.count {
      #expect(throws: DNSFailure.self) { try DNSResponse(parsing: Bytes(message.bytes[..<count])) }
    }
    for place in message.bytes.indices {
      for value in [UInt8(0), 1, 0x3F, 0x40, 0x80, 0xC0, 0xFF] {
        var changed = message.bytes
        changed[place] = value
        _ = try? DNSResponse(parsing: changed)
      }
    }
  }
}
