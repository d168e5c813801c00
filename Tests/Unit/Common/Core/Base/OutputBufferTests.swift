import EtcdBase
import Testing

@Suite struct OutputBufferTests {
  @Test func `bytes come out in the order they went in, however they are taken`() {
    var random = SeededRandom(seed: 4)
    let buffer = OutputBuffer()
    var (put, taken) = (Bytes(), Bytes())
    for _ in 0..<2_000 {
      if random.below(3) > 0 {
        let bytes = (0..<random.below(60)).map { _ in UInt8(random.below(256)) }
        buffer.append(bytes)
        put += bytes
      } else {
        let count = random.below(buffer.count + 1)
        taken += buffer.writer.bytes.prefix(count)
        buffer.consume(count)
      }
    }
    taken += buffer.writer.bytes
    #expect(taken == put && buffer.count == buffer.writer.bytes.count)
  }

  @Test func `buffers that share cached blocks keep their content through every size`() {
    var random = SeededRandom(seed: 5)
    let buffers = (0..<6).map { _ in OutputBuffer() }
    var contents = buffers.map { _ in Bytes() }
    for round in 0..<400 {
      let place = random.below(buffers.count)
      let bytes = Bytes(repeating: UInt8(round % 256), count: random.below(1 << (8 + random.below(12))))
      buffers[place].append(bytes)
      contents[place] += bytes
      #expect(compareBytes(buffers[place].writer.bytes, contents[place]) == 0)
      let count = min(contents[place].count, random.below(2 * contents[place].count + 1))
      buffers[place].consume(count)
      contents[place].removeFirst(count)
    }
  }

  @Test(arguments: [0, 7, -1, 10, 4_294_967_296, Int.max, Int.min])
  func `decimal numbers have the digits of their type's ends`(number: Int) {
    let buffer = OutputBuffer()
    buffer.append(decimal: number)
    #expect(String(utf8: buffer.writer.bytes) == String(number))
  }

  @Test func `bytes may be written in place, behind those that are there`() {
    let buffer = OutputBuffer()
    buffer.append("b" as StaticString)
    buffer.append("c" as String)
    buffer.append(count: 3) { target in for _ in 0..<3 { target.byte(0x64) } }
    #expect(String(utf8: buffer.writer.bytes) == "bcddd")
  }
}
