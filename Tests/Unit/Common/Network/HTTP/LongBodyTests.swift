import EtcdBase
import Testing

@testable import EtcdHTTP

struct LongBodyTests {
  private func capacities(pieces: Int, of bytes: Int) -> Set<Int> {
    let buffer = OutputBuffer()
    return Set(
      (0..<pieces).map { _ in
        buffer.expectLongBody(adding: bytes, upTo: 256 * 1024)
        buffer.append(Bytes(repeating: 1, count: bytes))
        return buffer.count + buffer.writer.spareCapacity
      })
  }

  @Test func `a buffer grows once for a body of full frames`() {
    #expect(capacities(pieces: 16, of: 16_384).count == 2)
  }

  @Test func `short messages and a single frame reserve nothing`() {
    #expect(capacities(pieces: 20, of: 1000).allSatisfy { $0 < 40_000 })
    #expect(capacities(pieces: 1, of: 16_384).allSatisfy { $0 < 20_000 })
  }
}
