import EtcdBase
import Testing

@testable import EtcdMonitoring

@Suite struct PresentLoadTests {
  @Test func `a flood is on top within seconds, whatever came before`() {
    var now: Instant = Instant(nanoseconds: 1)
    let windows: TopPrefixWindows = TopPrefixWindows(seed: 1, now: now)
    func load(_ name: String, perSecond requests: UInt64, seconds: Int) {
      for _ in 0..<seconds {
        windows.current.record(name.bytes, isName: true, requests: requests, bytes: 0, took: .zero)
        now = now + .seconds(1)
        windows.rotate(now: now)
      }
    }
    load("before", perSecond: 1_000, seconds: 300)
    load("::1 spiffe://a/b", perSecond: 100, seconds: 6)
    let present: TopPrefixWindows.Load = windows.present(now: now)
    #expect(present.entries.map(\.prefix) == ["::1 spiffe://a/b".bytes])
    #expect(present.entries.first?.row.requests == 100 * UInt64(present.span.seconds))
    #expect(windows.recent(now: now).entries.first?.prefix == "before".bytes)
  }
}
