import EtcdTimes
import Testing

private let second: Int64 = 1_000_000_000

/// Each pair is an index and a second.
private func times(committed: [(UInt64, Int64)], current: [(UInt64, Int64)]) -> CommitTimes {
  func point(_ pair: (UInt64, Int64)) -> CommitTimes.Point {
    CommitTimes.Point(index: pair.0, revision: Int64(pair.0), time: pair.1 * second)
  }
  return CommitTimes(committed: committed.map(point), current: current.map(point))
}

/// The lowest and the highest entry of a time, or only the entry if it is certain.
private func state(at seconds: Int64, _ members: CommitTimes...) -> [UInt64?] {
  let named = Dictionary(uniqueKeysWithValues: members.enumerated().map { ("m\($0)", $1) })
  guard let found = CommitTimes.estimate(at: seconds * second, by: named).0 else { return [] }
  return found.isCertain ? [found.lowest.index] : [found.lowest.index, found.highest?.index]
}

@Suite struct CommitTimesTests {
  private let stopped: CommitTimes = times(committed: [(5, 1), (9, 30)], current: [(0, 1), (5, 5), (9, 40)])

  @Test func `entries that a member applied late are in doubt since its last proof`() {
    #expect([0, 3, 15, 35, 50].map { state(at: $0, stopped) } == [[], [5], [5, 9], [9], [9, nil]])
    #expect(stopped.uncertainPeriods == [(5 * second)..<(30 * second)])
  }

  @Test func `another member narrows the doubt or removes it`() {
    let other = times(committed: [(7, 10)], current: [(7, 20)])
    #expect([8, 15, 25].map { state(at: $0, stopped, other) } == [[5, 7], [7], [7, 9]])
  }

  @Test func `the entries of an election cause no doubt`() {
    var restarted = stopped
    restarted.bookkeeping = [6, 7, 8, 9]
    #expect(state(at: 15, restarted) == [5] && restarted.uncertainPeriods.isEmpty)
  }

  @Test func `two clocks outvote a third, and a tie is uncertain`() {
    let early = times(committed: [(5, 1), (6, 10)], current: [(5, 10), (6, 90)])
    let late = times(committed: [(5, 1), (6, 20)], current: [(5, 20), (6, 90)])
    #expect(state(at: 15, early, late, late) == [5] && state(at: 15, early, early, late) == [6])
    #expect(state(at: 15, early, late) == [5, 6])
  }

  @Test(arguments: [Int64.min, .max])
  func `extreme times do not trap`(time: Int64) {
    let point = CommitTimes.Point(index: .max, revision: .max, time: time)
    let extreme = CommitTimes(committed: [point], current: [point])
    #expect(CommitTimes.estimate(at: time, by: ["a": extreme, "b": extreme]).0?.lowest == point)
  }
}
