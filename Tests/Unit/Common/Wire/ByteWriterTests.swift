import EtcdBase
import Testing

@Suite struct ByteWriterTests {
  @Test func `bytes leave in the order they came, whatever is taken away between`() {
    var random = SeededRandom(seed: 3)
    var writer = ByteWriter()
    var model: Bytes = []
    for _ in 0..<2_000 {
      if random.below(3) == 0 {
        let count = random.below(model.count + 1)
        writer.removeFirst(count)
        model.removeFirst(count)
      } else {
        let more = Bytes(repeating: UInt8(random.below(256)), count: random.below(300))
        writer.append(more)
        model += more
      }
      #expect(writer.count == model.count)
    }
    #expect(writer.bytes == model)
  }

  @Test func `integers, varints and patches have the bytes of their formats`() {
    var writer = ByteWriter()
    writer.append(0)
    writer.append(bigEndian: UInt32(0))
    writer.append(varint: 300)
    writer.append(bigEndian: UInt16(0x0201))
    writer.append("ab" as StaticString)
    writer.patch(bigEndian: UInt32(6), at: 1)
    #expect(hex(writer.bytes) == "0000000006ac0202016162")
    writer.truncate(to: 5)
    writer.removeFirst(1)
    #expect(hex(writer.bytes) == "00000006")
    writer.removeAll(keeping: 0)
    #expect(writer.bytes.isEmpty)
  }

  @Test func `a reader gives back what a writer wrote, and nil at the end`() {
    var writer = ByteWriter()
    writer.append(bigEndian: UInt64(7))
    writer.append(bigEndian: UInt16(8))
    writer.append(varint: .max)
    writer.append("xy")
    writer.withSpan { buffer in
      var reader = ByteReader(buffer)
      #expect(reader.bigEndian(UInt64.self) == 7)
      #expect(reader.bigEndian(UInt16.self) == 8)
      #expect(reader.varint() == .max)
      #expect(reader.bytes(3) == nil)
      #expect(reader.bytes(2) == "xy".bytes)
      #expect(reader.byte() == nil && reader.varint() == nil && reader.bigEndian(UInt16.self) == nil)
      #expect(reader.remaining == 0)
    }
  }
}
