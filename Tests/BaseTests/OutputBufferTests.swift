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
        taken += buffer.unsent.prefix(count)
        buffer.consume(count)
      }
    }
    taken += buffer.unsent
    #expect(taken == put && buffer.count == buffer.unsent.count)
  }

  @Test(arguments: [0, 7, -1, 10, 4_294_967_296, Int.max, Int.min])
  func `decimal numbers have the digits of their type's ends`(number: Int) {
    let buffer = OutputBuffer()
    buffer.append(decimal: number)
    #expect(String(utf8: buffer.unsent) == String(number))
  }

  @Test func `bytes may be written in place, behind those that are there`() {
    let buffer = OutputBuffer()
    buffer.append("b" as StaticString)
    buffer.append("c" as String)
    buffer.append(count: 3) { target in for place in target.indices { target[place] = 0x64 } }
    #expect(String(utf8: buffer.unsent) == "bcddd")
  }
}
