import Testing

@testable import EtcdLifecycle

@Suite struct RestartTests {
  @Test func `the reason tells a crash from damage`() {
    #expect(Restart.Reason(damage: nil, crash: nil) == nil)
    #expect(Restart.Reason(damage: nil, crash: "06") == .crash(signal: 6))
    #expect(Restart.Reason(damage: "the store is damaged: x", crash: nil) == .damage("the store is damaged: x"))
  }

  @Test func `a crash of cb27cf38 is a crash with an unknown signal`() {
    let text: String = "a memory fault ended the member, as a damaged page of the store can cause"
    #expect(Restart.Reason(damage: text, crash: nil) == .crash(signal: 0))
  }
}
