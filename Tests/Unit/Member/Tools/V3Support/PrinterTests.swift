import EtcdBase
import EtcdWire
import Testing

@testable import EtcdCLI
@testable import EtcdV3Support

struct PrinterTests {
  private let header: ResponseHeader = ResponseHeader(clusterID: 1, memberID: 2, revision: 3, raftTerm: 4)
  private let headerLines: String = "\"ClusterID\" : 1\n\"MemberID\" : 2\n\"Revision\" : 3\n\"RaftTerm\" : 4\n"
  private let pair: KeyValue = KeyValue(
    key: "k".bytes, createRevision: 2, modRevision: 3, version: 1, value: [0x22, 0x00, 0xFF], lease: 26)

  private func fields(_ prefix: String, lease: String = "26") -> String {
    #"""
    "\#(prefix)Key" : "k"
    "\#(prefix)CreateRevision" : 2
    "\#(prefix)ModRevision" : 3
    "\#(prefix)Version" : 1
    "\#(prefix)Value" : "\"\x00\xff"
    "\#(prefix)Lease" : \#(lease)

    """#
  }

  @Test func `a range has the same content in every format`() throws {
    let reply = RangeResponse(header: header, kvs: [pair, pair], more: true, count: 5)
    func printed(_ printer: Printer) throws -> Printed { try Printed { try printer.get(reply) } }
    #expect(try printed(Printer(format: .json)).bytes == reply.json(.go) + [0x0A])
    #expect(try printed(Printer(format: .protobuf)).bytes == reply.encoded())
    #expect(
      try printed(Printer(format: .simple, isHex: true)).output
        == String(repeating: "\\x6b\n\\x22\\x00\\xff\n", count: 2))
    let lines: String = headerLines + fields("") + fields("") + "\"More\" : true\n\"Count\" : 5\n"
    #expect(try printed(Printer(format: .fields)).output == lines)
  }

  @Test func `an event shows its previous pair first`() throws {
    let event = KVEvent(kv: pair, prevKv: pair)
    let reply = WatchResponse(header: header, events: [event, event])
    let lease: String = "000000000000001a"
    let lines: String = "\"Type\" : PUT\n" + fields("Prev", lease: lease) + fields("", lease: lease)
    #expect(
      try Printed { try Printer(format: .fields, version: .v37, isHex: true).watch(reply) }.output
        == headerLines + lines + lines)
    let json: String = String(utf8: event.json(.go))
    let expected: String =
      #"{"Header":\#(String(utf8: header.json(.go))),"Events":[\#(json),\#(json)],"CompactRevision":0,"Canceled":false,"Created":false}"#
    #expect(try Printed { try Printer(format: .json).watch(reply) }.output == expected + "\n")
  }

  @Test func `leases are listed in hex, and as numbers in JSON`() throws {
    let reply = LeaseLeasesResponse(
      header: ResponseHeader(revision: 3), leases: [LeaseStatus(id: 26), LeaseStatus(id: -1)])
    #expect(
      try Printed { try Printer(format: .simple).leases(reply) }.output
        == "found 2 leases\n000000000000001a\n-000000000000001\n")
    #expect(
      try Printed { try Printer(format: .json).leases(reply) }.output
        == #"{"revision":3,"leases":[{"id":26},{"id":-1}]}"# + "\n")
  }

  @Test func `the JSON of a large transaction is sent while it is printed`() throws {
    let range = RangeResponse(header: header, kvs: Array(repeating: pair, count: 4_000))
    let reply = TxnResponse(
      header: header, succeeded: true, responses: [ResponseOp(response: .responseRange(range))])
    var largestBuffer: Int = 0
    let printed = try Printed {
      // Other tests have used the buffer.
      Output.write { $0.removeAll(keeping: 0) }
      try Printer(format: .json).txn(encoded: reply.encoded())
      Output.write { largestBuffer = $0.count + $0.spareCapacity }
    }
    #expect(printed.bytes == reply.json(.go) + [0x0A])
    #expect(largestBuffer < printed.bytes.count / 2)
  }

  @Test(
    arguments: [
      ([], #""""#), ([0x07, 0x0D, 0x1B, 0x20], #""\a\r\x1b ""#), ([0xC2, 0xA0], #""\u00a0""#),
      ([0xF0, 0x9F, 0x98, 0x80], "\"😀\""), ([0xF4, 0x8F, 0xBF, 0xBF], #""\U0010ffff""#),
      ([0xE2, 0x82, 0x61], #""\xe2\x82a""#), ([0xED, 0xA0, 0x80], #""\xed\xa0\x80""#),
    ] as [(Bytes, String)])
  func `characters of each length and broken ones are quoted as in Go`(_ bytes: Bytes, _ text: String) {
    #expect(goQuoted(bytes) == text)
  }
}
