import EtcdBase
import EtcdDiagnosis
import EtcdDisk
import EtcdMemoryStore
import EtcdPlatform
import Glibc
import Testing

@testable import EtcdMonitoring

@Suite struct EventListTests {
  private func event(_ index: UInt64, second: Int64 = 0, rank: Int64 = 0) -> ClusterEvent {
    var event = ClusterEvent(.users, "\(index)", index: index, time: .seconds(second), "text")
    event.rank = rank
    return event
  }

  @Test func `members agree on the best report, in whatever order they hear of them`() {
    let reports = [
      event(7, second: 5), event(7, second: 9, rank: 2), event(7, second: 8, rank: 2), event(3, second: 99),
    ]
    for order in [reports, reports.reversed()] {
      var list = EventList()
      for report in order + order { list.add(report) }
      #expect(list.events == [reports[3], reports[2]])
    }
  }

  @Test func `an event keeps its kind when a member that lacks that kind passes it on`() {
    var report = ClusterEvent(.compaction, "1", index: 1, time: .zero, "text")
    report.kind = .other
    var list = EventList()
    list.add(report)
    #expect(list.events.map(\.kind) == [.compaction])
  }

  @Test func `a peer gets only what has changed`() {
    var list = EventList()
    list.add(event(1))
    list.add(event(2))
    let known = list.serial
    #expect(list.events(after: known).isEmpty)
    list.add(event(1, rank: 3))
    #expect(list.events(after: known) == [event(1, rank: 3)])
  }

  @Test func `an event older than the last thousand does not come back`() {
    var list = EventList()
    for index in 1...1_005 { list.add(event(UInt64(index))) }
    let isNew = list.add(event(2))
    #expect(!isNew && list.events.count == 1_000 && list.events.first?.index == 6)
  }

  @Test func `names cannot steer a terminal or fill the file`() {
    let event = ClusterEvent(
      .users, "1", index: 1, time: .zero, "a\u{1b}[2J\n" + String(repeating: "\u{1}", count: 9_999))
    #expect(event.text.hasPrefix(#"a\x1b[2J\n\x01"#) && event.isSound)
    #expect(ClusterEvent(line: event.journalLine[...]) == event)
  }
}

@Suite struct RevisionClockTests {
  @Test func `a second without writes has the revision before the next write`() {
    var clock = RevisionClock()
    clock.note(2, at: 100)
    clock.note(5, at: 100)
    clock.note(9, at: 110)
    let found = [99, 100, 101, 110, 111].map { clock.revision(at: $0, current: 12)?.revision }
    #expect(found == [nil, 1, 8, 8, 12])
    #expect([1, 2, 8, 9].map { clock.second(of: $0) } == [nil, 100, 100, 110])
  }

  @Test func `a member does not guess what happened while it was away`() {
    var clock = RevisionClock()
    clock.note(2, at: 100)
    clock.note(50, at: 200, followsGap: true)
    #expect(clock.second(of: 30) == nil)
    for second: Int64 in [150, 200] {
      let found = clock.revision(at: second, current: 60)
      #expect(found?.revision == 1 && found?.highest == 49)
    }
    #expect(clock.revision(at: 201, current: nil) == nil)
  }

  @Test func `old times get coarser, and the answer names the second that it holds for`() throws {
    var clock = RevisionClock()
    let end: Int64 = 3 * 86_400
    for second in stride(from: 0, through: end, by: 2) { clock.note(second + 2, at: second) }
    #expect(clock.marks.count < Limits.Events.revisionMarks * 3 / 2)
    for (age, span) in [(Int64(1_000), Int64(1)), (50_000, 60), (200_000, 3_600)] {
      let found = try #require(clock.revision(at: end - age, current: nil))
      #expect(found.revision == found.second + 1 && (0..<span).contains(end - age - found.second))
    }
  }

  @Test func `a clock that is set back forgets its future`() {
    var clock = RevisionClock()
    for (revision, second) in [(Int64(2), Int64(100)), (3, 9_000), (4, 101)] {
      clock.note(revision, at: second)
    }
    #expect(clock.marks.map(\.second) == [100, 101] && clock.marks[1].followsGap)
  }

  @Test func `a torn line is no mark`() {
    let line = RevisionClock.Mark(second: 10, lastSecond: 12, revision: 345).journalLine
    #expect(RevisionClock.Mark(line: line[...])?.revision == 345)
    for length in 0..<line.count { #expect(RevisionClock.Mark(line: line[..<length]) == nil) }
  }
}

@Suite struct JournalTests {
  private let disk = MemoryDisk(directories: ["/data", "/data/member", "/data/member/snap"])
  private let zero = Instant(nanoseconds: 0)

  @Test func `the plots of an earlier run are followed by a gap`() throws {
    let metrics = Metrics()
    let first = ActivityLog(metrics, now: zero)
    let journal = Journal(disk, DataDirectory("/data"))
    first.keep(in: journal, unixSeconds: 1_000)
    for step in 1...3 {
      metrics.leaderChanges += UInt64(step)
      first.tick(now: zero + .seconds(Int64(5 * step)), unixSeconds: Int64(1_000 + 5 * step))
    }
    journal.close()

    let second = ActivityLog(Metrics(), now: zero)
    second.keep(in: Journal(disk, DataDirectory("/data")), unixSeconds: 1_027)
    let json = try JSONValue(parsing: second.json(since: 0, unixSeconds: 1_027, clock: zero))
    #expect(json["leaderChanges"]?.array?.map(\.int64) == [1, 2, 3, nil, nil])
    #expect(second.leaderChanges == 0)

    let late = ActivityLog(Metrics(), now: zero)
    late.keep(in: Journal(disk, DataDirectory("/data")), unixSeconds: 9_000)
    #expect(late.steps.isEmpty)
  }

  @Test func `lines that could not be written are written later`() throws {
    typealias Mark = RevisionClock.Mark
    let marks = [Mark(second: 1, lastSecond: 1, revision: 2), Mark(second: 2, lastSecond: 2, revision: 3)]
    let journal = Journal(disk, DataDirectory("/data"))
    disk.fail(after: 0, code: ENOSPC)
    let file = JournalFile<Mark>(journal, "revisions")
    for mark in marks { file.add(mark) }
    file.save(marks, now: zero)
    let done = Mailbox<Bool>()
    journal.post { _ in done.post(true) }
    _ = done.waitForAll()
    file.save(marks, now: zero)
    journal.close()
    #expect(file.read() == marks)
  }
}
