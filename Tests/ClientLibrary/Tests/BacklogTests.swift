import Foundation
import Testing

@testable import EtcdClient

/// A client must not answer its own overload with more connections and streams.
@Suite struct BacklogTests {
  @Test func `a queue admits its width in order, whichever turn ends`() {
    let queue = TurnQueue<Int>(width: 2)
    let turns = (0..<5).map { _ in queue.join(0) }
    #expect(turns.map(\.start.isOpen) == [true, true, false, false, false] && queue.join(1).start.isOpen)
    for place in [2, 1, 1] { turns[place].end() }
    #expect(turns.map(\.start.isOpen) == [true, true, false, true, false])
  }

  @Test func `the time that a thread is busy hardly counts as waiting`() async {
    let thread = ClientThread.credentials
    await thread.run {
      let (start, waitStart) = (ContinuousClock.now, thread.waitingClock)
      usleep(20_000)
      let waited = thread.waitingClock - waitStart
      #expect(waited > .zero && waited < (.now - start) / 5)
    }
  }
}
