import EtcdBase
import EtcdTLS
import Testing

@Suite struct SecretTests {
  @Test(arguments: [
    "pä".bytes, "pä\n".bytes, "pä\r\n".bytes, "\u{FEFF}pä".bytes, "\u{FEFF}pä\r\n".bytes,
    [0xFF, 0xFE, 0x70, 0, 0xE4, 0, 0x0D, 0, 0x0A, 0], [0xFE, 0xFF, 0, 0x70, 0, 0xE4, 0, 0x0A],
  ])
  func `a secret is the same however it was saved`(content: Bytes) {
    #expect(Secret(content).bytes == "pä".bytes)
  }

  @Test func `only a secret with a mark has a second form, which is that of the last release`() {
    #expect(Secret("\u{FEFF}a \r\n".bytes).markedBytes == "\u{FEFF}a ".bytes)
    #expect(Secret([0xFF, 0xFE, 0x61, 0, 0x0A, 0]).markedBytes == [0xFF, 0xFE, 0x61, 0, 0x0A, 0])
    #expect(Secret("a\r\n".bytes).markedBytes == nil)
  }

  @Test func `a binary secret is unchanged`() {
    let content: Bytes = [0xFF, 0, 0x0A, 0xEF, 0xBB, 0xBF, 0x80]
    #expect(Secret(content).bytes == content)
  }
}
