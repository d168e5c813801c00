import EtcdBase
import Testing

@Suite struct BytesTests {
  @Test func `hex is written in lower case and read in both, with spaces`() {
    let all = Bytes(0...255)
    #expect(bytes(hex: hex(all)) == all)
    #expect(bytes(hex: hex(all).uppercased()) == all)
    #expect(hex([0x0A, 0xFF] as Bytes) == "0aff" && hex([] as Bytes) == "")
    #expect(bytes(hex: "0a fF") == [0x0A, 0xFF])
    for text in ["0", "0g", "é0", "0x00", "+1"] { #expect(bytes(hex: text) == nil, "\(text)") }
  }

  @Test func `numbers in file names have sixteen digits`() {
    #expect(hex16(0) == "0000000000000000" && hex16(.max) == "ffffffffffffffff")
    #expect(hex16(0x1234_ABCD) == "000000001234abcd")
  }

  @Test func `keys are ordered bytewise, a prefix first, beyond ASCII too`() {
    let row: [Bytes] = [
      [], [0], [0, 0], [0, 255], [1], [97], [97, 0], [97, 97], [98], [127], [128], [255], [255, 0],
    ]
    for (i, a) in row.enumerated() {
      for (j, b) in row.enumerated() {
        #expect((Key(a) < Key(b)) == (i < j), "\(a) and \(b)")
        #expect((Key(a) == Key(b)) == (i == j))
        #expect(compareBytes(a, b).signum() == (i - j).signum())
      }
    }
  }

  @Test func `equal keys hash alike and find each other`() {
    var random = SeededRandom(seed: 2)
    var table: [Key: Int] = [:]
    let keys = (0..<500).map { number in
      (0..<random.below(9)).map { _ in UInt8(random.below(4)) } + [UInt8(number & 255)]
    }
    for (number, key) in keys.enumerated() { table[Key(key)] = number }
    for key in keys { #expect(table[Key(Bytes(key))].map { keys[$0] } == key) }
    #expect(Key("a/b") == Key([0x61, 0x2F, 0x62]) && Key("a").hashValue == Key([0x61]).hashValue)
  }

  @Test func `the end of a prefix is the next key behind it`() {
    #expect(RangeEnd.ofPrefix("ab".bytes) == "ac".bytes)
    #expect(RangeEnd.ofPrefix([0x61, 0xFF]) == [0x62])
    #expect(RangeEnd.ofPrefix([0xFF, 0xFF]) == RangeEnd.open)
    #expect(RangeEnd.range(ofPrefix: "ab".bytes) == ("ab".bytes, "ac".bytes))
    #expect(RangeEnd.range(ofPrefix: []) == ([0], RangeEnd.open))
  }

  @Test func `a quota of 0 is the default, and a negative one is none`() {
    #expect([0, -1, 7].map { backendQuota(given: $0) } == [2 << 30, nil, 7])
  }

  @Test func `a user's name ends at the first colon, and the password may hold more`() throws {
    #expect(try #require("root:a:b".cut(at: ":")) == ("root", "a:b"))
    #expect("root".cut(at: ":") == nil)
  }

  @Test func `paths are cleaned as Go does`() {
    for (text, clean) in [("", "/"), ("a//b/", "/a/b"), ("/a/./b/../c", "/a/c"), ("/../x", "/x"), ("//", "/")] {
      #expect(text.cleanPath == clean)
    }
  }

  @Test func `SHA-1 has the sums of FIPS 180`() {
    #expect(hex(SHA1.digest("abc".bytes)) == "a9993e364706816aba3e25717850c26c9cd0d89d")
    #expect(hex(SHA1.digest([])) == "da39a3ee5e6b4b0d3255bfef95601890afd80709")
    #expect(
      hex(SHA1.digest("abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq".bytes))
        == "84983e441c3bd26ebaae4aa1f95129e5e54670f1")
    #expect(
      hex(SHA1.digest(Bytes(repeating: 0x61, count: 1_000))) == "291e9a6c66994949b57ba5e650361e98fc36b1ba")
    #expect(SHA1.prefix64("abc".bytes) == 0xA999_3E36_4706_816A)
  }

  @Test func `percent escapes are read leniently for gRPC and strictly for paths`() {
    #expect(String(utf8: PercentEncoding.grpcMessage("a%b\né")) == "a%25b%0A%C3%A9")
    #expect(PercentEncoding.grpcMessage("plain text") == "plain text".bytes)
    #expect(PercentEncoding.lenientlyDecoded("a%zz%41%4".bytes) == "a%zzA%4".bytes)
    #expect(PercentEncoding.decoded("a%2Fb+c".bytes) == "a/b+c".bytes)
    #expect(PercentEncoding.decoded("a%2fb+c".bytes, plusIsSpace: true) == "a/b c".bytes)
    for text in ["%", "%4", "%4g", "a%"] { #expect(PercentEncoding.decoded(text.bytes) == nil) }
    #expect(PercentEncoding.component("a b/é~".bytes) == "a%20b%2F%C3%A9~")
    let all = Bytes(0...255)
    #expect(PercentEncoding.decoded(PercentEncoding.component(all).bytes) == all)
  }
}
