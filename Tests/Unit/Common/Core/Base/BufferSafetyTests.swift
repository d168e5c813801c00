import EtcdBase
import Testing

/// Each of these mistakes would read or write outside a buffer if nothing checked it.
@Suite struct BufferSafetyTests {
  @Test func `a load across the end of a span stops the process`() async {
    await #expect(processExitsWith: .failure) {
      _ = Bytes([1, 2, 3]).withSpan { $0.bigEndian(UInt32.self, at: 0) }
    }
  }

  @Test func `taking more than a span has stops the process`() async {
    await #expect(processExitsWith: .failure) {
      Bytes([1]).withSpan { bytes in
        var rest = bytes
        rest.take(2)
      }
    }
  }

  @Test func `an encoder that exceeds its size stops the process`() async {
    await #expect(processExitsWith: .failure) { _ = Bytes(encoding: 1) { $0.varint(300) } }
  }

  @Test func `an encoder that leaves old memory in its output stops the process`() async {
    await #expect(processExitsWith: .failure) { OutputBuffer().append(count: 2) { $0.byte(1) } }
  }

  @Test func `a buffer that moves while it is read stops the process`() async {
    await #expect(processExitsWith: .failure) {
      let buffer = OutputBuffer()
      buffer.append("a")
      buffer.withUnsent { _ in buffer.append(Bytes(repeating: 0, count: 100_000)) }
    }
  }

  @Test func `writers that are swapped stop the process`() async {
    await #expect(processExitsWith: .failure) {
      _ = Bytes(encoding: 0) { outer in
        _ = Bytes(encoding: 1) { swap(&outer, &$0) }
        outer.byte(1)
      }
    }
  }

  @Test func `bytes that were taken stay valid while their buffer is used again`() {
    let buffer = OutputBuffer()
    let long = Bytes(repeating: 7, count: 100_000)
    buffer.append(long)
    var taken: Bytes = []
    buffer.takeUnsent { bytes in
      buffer.removeAll()
      buffer.append("b")
      taken = Bytes(bytes)
    }
    #expect(taken == long && buffer.writer.bytes == "b".bytes)
  }
}
