import EtcdBase
import Testing

@testable import EtcdUpstream

/// Three endpoints, whose IDs are their indices. The last one leads.
@Suite final class EndpointDistanceTests {
  private var table = EndpointTable(.init(failureWait: .seconds(1)))

  init() { table.replace(by: (0..<3).map { ($0, 0, 0) }, at: at(0)) }

  private func probe(microseconds: Int64..., rounds: Int = 5, leader: Int = 2) {
    for _ in 0..<rounds {
      for (id, time) in microseconds.enumerated() {
        var health = EndpointHealth(.healthy)
        health.roundTrip = .microseconds(time)
        health.isLeader = id == leader
        table.probed(id, health, at: at(0))
      }
    }
  }

  private func picks(isWrite: Bool = false, without tried: [Int] = []) -> [Int] {
    let all = (0..<6).map { _ in table.pick(without: tried, isWrite: isWrite) }
    return (0..<3).map { index in all.count { $0 == index } }
  }

  @Test func `among equally near members, reads are balanced and writes go to the leader`() {
    probe(microseconds: 100, 300, 900)
    #expect(picks() == [2, 2, 2] && picks(isWrite: true) == [0, 0, 6])
    #expect(
      picks(isWrite: true, without: [0]) == [0, 0, 6] && picks(isWrite: true, without: [2]) == [3, 3, 0])
    probe(microseconds: 100, 300, rounds: 1, leader: 1)
    #expect(picks(isWrite: true) == [0, 6, 0])
  }

  @Test func `the nearest member gets reads and writes until it is late`() {
    probe(microseconds: 200, 2_000, 2_200)
    #expect(picks() == [6, 0, 0] && picks(isWrite: true) == [6, 0, 0] && table.isDistant(2))
    table.setLateness(.slow, of: 0)
    #expect(picks() == [0, 3, 3] && picks(isWrite: true) == [0, 0, 6] && !table.isDistant(2))
  }

  @Test func `slow probes do not make a member distant`() {
    probe(microseconds: 200, 9_000, 200, rounds: 4)
    #expect(picks() == [2, 2, 2])
    probe(microseconds: 200, 200, 200, rounds: 1)
    probe(microseconds: 200, 50_000, 200, rounds: 10)
    #expect(picks() == [2, 2, 2])
  }

  @Test func `a near member shares its load when it responds no sooner than the others`() {
    probe(microseconds: 200, 10_000, 10_000)
    probe(microseconds: 9_000, 10_000, 10_000, rounds: 3)
    #expect(picks() == [2, 2, 2])
  }

  @Test func `a near member or a leader with slow requests is not preferred`() {
    probe(microseconds: 200, 10_000, 10_000)
    table.compareResponseTimes([.milliseconds(25), nil, nil])
    #expect(picks() == [6, 0, 0])
    table.compareResponseTimes([.milliseconds(200), nil, .milliseconds(200)])
    #expect(picks() == [2, 2, 2] && picks(isWrite: true) == [2, 2, 2])
    table.compareResponseTimes([200, 200, 200].map { .milliseconds($0) })
    #expect(picks() == [6, 0, 0])
  }

  @Test func `weights outrank distance and leadership`() {
    table.replace(by: (0..<3).map { ($0, 0, 1) }, at: at(0))
    probe(microseconds: 200, 60_000, 60_000)
    #expect((0..<20).flatMap { _ in picks(isWrite: true)[1...1] }.reduce(0, +) > 20)
    #expect(!table.shouldLoseStreams(1, at: at(0)))
  }

  @Test func `streams move only for a large difference, and not to a member that has just failed`() {
    probe(microseconds: 10_000, 18_000, 30_000)
    #expect(
      table.isDistant(1) && (0..<3).map { table.shouldLoseStreams($0, at: at(0)) } == [false, false, true])
    table.failed(0, EndpointHealth(.unreachable), at: at(0))
    probe(microseconds: 10_000, rounds: 1)
    #expect(!table.shouldLoseStreams(2, at: at(9_000)) && table.shouldLoseStreams(2, at: at(10_000)))
  }
}
