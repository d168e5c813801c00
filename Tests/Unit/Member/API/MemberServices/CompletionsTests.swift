import EtcdEvent
import EtcdInterfaces
import Testing

@Suite struct CompletionsTests {
  private final class LoopState { var values: [Int] = [] }

  @Test func `a receiver is released on the loop, not where its sender is dropped`() {
    let completions = Completions(Wake())
    weak var observed: LoopState?
    do {
      let state = LoopState()
      observed = state
      let send = completions.sender { state.values.append($0) }
      send(7)
      completions.deliver()
      withExtendedLifetime(send) {}
    }
    #expect(observed?.values == [7])
    completions.deliver()
    #expect(observed == nil)
  }
}
