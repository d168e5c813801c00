import EtcdBase
import Testing

@testable import EtcdHTTP

@Suite struct BandwidthProbeTests {
  private let bench = Bench(.http2)
  private let probe: Bytes = [2, 4, 16, 16, 9, 14, 7, 7]

  init() {
    bench.recorder.answer = { $0.sendHeaders(200, HeaderList()) }
    _ = bench.feed(preface + frame(4, 0, 0) + frame(1, 5, 1, getFields))
  }

  private func acknowledged(after input: Bytes = []) -> [Bytes] {
    frames(bench.feed(input)).filter { $0.type == 6 && $0.flags == 1 }.map(\.payload)
  }

  private func send(_ count: Int) { bench.recorder.exchanges[0].send(Bytes(repeating: 0, count: count)) }

  @Test func `a probe is acknowledged after half a window of data`() {
    #expect(acknowledged(after: frame(6, 0, 0, probe)).isEmpty)
    send(30_000)
    #expect(acknowledged().isEmpty)
    send(3_000)
    #expect(acknowledged() == [probe])
  }

  @Test func `a probe during a large response is acknowledged at once`() {
    send(100_000)
    _ = acknowledged()
    #expect(acknowledged(after: frame(6, 0, 0, probe)) == [probe])
  }

  @Test func `a probe is acknowledged at the next tick at the latest`() {
    _ = acknowledged(after: frame(6, 0, 0, probe))
    bench.connection.tick(at: start + .seconds(1))
    #expect(acknowledged() == [probe])
  }

  @Test func `a keepalive ping is acknowledged at once, after the probe before it`() {
    let keepalive = Bytes(repeating: 0, count: 8)
    #expect(acknowledged(after: frame(6, 0, 0, probe) + frame(6, 0, 0, keepalive)) == [probe, keepalive])
  }
}
