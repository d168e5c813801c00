import EtcdBase
import Glibc
import Testing

@testable import EtcdEvent

@Suite struct AddressRaceTests {
  private final class Attempt {}

  /// Failures are recorded for the whole process, so each test has a port of its own. Nothing connects to these addresses.
  private func addresses(_ count: UInt8, port: UInt16) -> [SocketAddress] {
    (1...count).map { .ip([127, 0, 9, $0], port: port) }
  }

  private func start(_ addresses: [SocketAddress], _ loop: EventLoop) -> AddressRace<Attempt> {
    AddressRace(loop, addresses, timeout: .seconds(60)) { _, _ in Attempt() }
  }

  private func turn(_ loop: EventLoop, until isDone: () -> Bool) {
    let deadline = loop.now + .seconds(30)
    while !isDone(), loop.now < deadline { loop.turn(waits: true) }
  }

  @Test func `the third address overtakes two that hang, and is the first choice afterwards`() throws {
    let (loop, all) = (EventLoop(), addresses(3, port: 1))
    let race = start(all, loop)
    #expect(race.pending.count == 1)
    turn(loop) { race.pending.count == 3 }
    try #require(race.pending.map(\.address) == all)
    let isReleased = { [weak loser = race.pending[0].attempt] in loser == nil }
    race.won(race.pending[2].attempt)
    #expect(isReleased())
    #expect(start(all, loop).pending.map(\.address) == [all[2]])
  }

  @Test func `a failure starts the next attempt at once, and is retried while that one hangs`() throws {
    let (loop, all) = (EventLoop(), addresses(2, port: 2))
    let race = start(all, loop)
    #expect(!race.lost(race.pending[0].attempt))
    #expect(race.pending.map(\.address) == [all[1]])
    turn(loop) { race.pending.count == 2 }
    #expect(race.pending.map { race.lost($0.attempt) } == [false, true])
    #expect(race.failed.count == 2)
  }

  @Test func `families alternate, and failed addresses come last for a while`() {
    let four = addresses(2, port: 3)
    let six: [SocketAddress] = [1, 2].map { .ip(Bytes(repeating: $0, count: 16), port: 3) }
    let (failed, now) = (FailedAddresses(), Instant(nanoseconds: 0))
    let usual = [six[0], four[0], six[1], four[1]]
    #expect(failed.ordered(six + four, at: now) == usual)
    failed.add(four[0], at: now)
    failed.add(six[0], at: now + .seconds(1))
    #expect(failed.ordered(six + four, at: now + .seconds(1)) == [six[1], four[1], four[0], six[0]])
    #expect(failed.ordered(six + four, at: now + Limits.Dial.avoidanceTime * 2) == usual)
  }

  @Test func `a name counts as refused only if no address may hide a server`() {
    func combined(_ codes: Int32...) -> Int32 {
      EventError(dialing: codes.map { EventError("dial", call: "", errno: $0) }).errno
    }
    #expect(combined(ENETUNREACH, ECONNREFUSED) == ECONNREFUSED)
    #expect(combined(ECONNREFUSED, ETIMEDOUT) == ETIMEDOUT)
  }
}
