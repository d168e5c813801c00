import Testing

@testable import EtcdLifecycle

@Suite struct RestartTests {
  @Test func `the reason tells a crash from damage`() {
    #expect(Restart.Reason(damage: nil, crash: nil) == nil)
    #expect(Restart.Reason(damage: nil, crash: "06") == .crash(signal: 6))
    #expect(Restart.Reason(damage: "the store is damaged: x", crash: nil) == .damage("the store is damaged: x"))
  }
}
