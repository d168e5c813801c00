import CEtcdShim
import EtcdBase
import Testing

@Suite struct CRC32CTests {
  /// The check value of the catalogue and the vectors of RFC 3720, B.4.
  @Test(
    arguments: [
      ("123456789".bytes, 0xE306_9283), ([], 0), (Bytes(repeating: 0, count: 32), 0x8A91_36AA),
      (Bytes(repeating: 0xFF, count: 32), 0x62A8_AB43), (Bytes(0..<32), 0x46DD_794E),
      (Bytes((0..<32).reversed()), 0x113F_DB5C),
    ] as [(Bytes, UInt32)])
  func `known vectors`(bytes: Bytes, sum: UInt32) {
    #expect(CRC32C.of(bytes) == sum)
    #expect(table(0, bytes) == sum)
  }

  @Test func `the processor and the table agree at every length and every offset`() {
    var random = SeededRandom(seed: 5)
    let bytes = (0..<300).map { _ in UInt8(truncatingIfNeeded: random.next()) }
    for start in 0..<9 {
      for end in start...bytes.count {
        let part = bytes[start..<end]
        let (fast, slow) = part.withUnsafeBytes { part in
          (cshim_crc32c(7, part.baseAddress, part.count), cshim_crc32c_table(7, part.baseAddress, part.count))
        }
        if fast != slow { Issue.record("\(start)..<\(end): \(fast) and \(slow)") }
      }
    }
  }

  @Test func `the processor and the table agree on inputs that are split into interleaved streams`() {
    var random = SeededRandom(seed: 6)
    let bytes = (0..<5000).map { _ in UInt8(truncatingIfNeeded: random.next()) }
    for count in [767, 768, 769, 1535, 1536, 1543, 4096, 4999] {
      let part = Bytes(bytes.suffix(count))
      var sum = CRC32C(7)
      sum.update(part)
      #expect(sum.value == table(7, part), "\(count) bytes")
    }
  }

  @Test func `a sum may be taken in parts and continued from its value`() {
    let bytes = Bytes(0...255)
    for cut in stride(from: 0, through: 256, by: 5) {
      var sum = CRC32C()
      sum.update(Bytes(bytes[..<cut]))
      var rest = CRC32C(sum.value)
      bytes[cut...].withUnsafeBytes { rest.update($0) }
      #expect(rest.value == CRC32C.of(bytes))
    }
  }

  private func table(_ start: UInt32, _ bytes: Bytes) -> UInt32 {
    bytes.withUnsafeBytes { cshim_crc32c_table(start, $0.baseAddress, $0.count) }
  }
}
