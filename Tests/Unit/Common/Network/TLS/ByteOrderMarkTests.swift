import EtcdBase
import Testing

@testable import EtcdTLS

@Suite struct ByteOrderMarkTests {
  @Test func `concatenated PEM files with marks keep all their blocks`() {
    let file = "\u{FEFF}-----BEGIN A-----\r\nAQ==\r\n-----END A-----\r\n".bytes
    #expect(PEMBlock.all(in: file + file).map(\.bytes) == [[1], [1]])
  }

  @Test(arguments: [[], [0xFF], [0xEF, 0xBB], "\na\u{FEFF}\n\n".bytes] as [Bytes])
  func `content without a leading mark is unchanged`(content: Bytes) {
    #expect(ByteOrderMark.decode(content) == content)
  }

  @Test func `truncated UTF-16 is decoded as far as it goes`() {
    #expect(ByteOrderMark.decode([0xFF, 0xFE]) == [])
    #expect(ByteOrderMark.decode([0xFF, 0xFE, 0x61, 0, 0x62]) == [0x61])
    #expect(ByteOrderMark.decode([0xFE, 0xFF, 0, 0x61, 0]) == [0x61])
  }
}
