import EtcdBase
import Testing

@testable import EtcdEvent

/// Holds the thread for at least this long. A slow machine only makes a turn end after fewer such steps.
private func spin(_ span: TimeSpan) {
  let end = EventLoop.clock + span
  while EventLoop.clock < end {}
}

@Suite struct DeferredWorkTests {
  @Test func `jobs take steps in rotation, after the events and before the end of the turn`() {
    let loop = EventLoop()
    var log: [String] = []
    for name in ["a", "b"] {
      var left = 3
      loop.deferSteps {
        log.append(name)
        left -= 1
        return left > 0
      }
    }
    loop.onEventsHandled = { if log.isEmpty { log.append("events") } }
    for _ in 0..<6 { loop.turn(waits: false) }
    #expect(log == ["events", "a", "b", "a", "b", "a", "b"])
    loop.close()
  }

  @Test func `a job may take any number of steps without using up the stack`() {
    let loop = EventLoop()
    var left = 200_000
    loop.deferSteps {
      left -= 1
      return left > 0
    }
    for _ in 0..<200_000 where left > 0 { loop.turn(waits: false) }
    #expect(left == 0)
    loop.close()
  }

  @Test func `an endless job gets a step in every turn, even a spent one, and the turn still ends`() {
    let loop = EventLoop()
    var steps = 0
    loop.deferSteps {
      steps += 1
      spin(.milliseconds(1))
      return true
    }
    for _ in 0..<5 {
      let before = steps
      loop.post {
        _ = loop.now
        spin(.milliseconds(3))
        #expect(loop.isTurnSpent)
      }
      loop.turn(waits: true)
      #expect((1...4).contains(steps - before))
    }
    loop.close()
  }

  @Test func `deferred work gets a quarter of a busy turn`() {
    #expect(DeferredQueue.share(beside: .milliseconds(9)) == .milliseconds(3))
    #expect(DeferredQueue.share(beside: .zero) > .zero)
  }

  @Test func `a job is queued once, may wake itself, and ends when it is released`() {
    let loop = EventLoop()
    var steps = 0
    var work: DeferredWork?
    work = DeferredWork(loop) {
      steps += 1
      if steps == 1 { work?.wake() }
      return false
    }
    work?.wake()
    work?.wake()
    while loop.runDeferred() {}
    #expect(steps == 2)
    work?.wake()
    work = nil
    while loop.runDeferred() {}
    #expect(steps == 2)
  }
}
