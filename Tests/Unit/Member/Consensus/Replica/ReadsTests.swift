import EtcdBase
import EtcdRaft
import Testing

@testable import EtcdReplica

@Suite struct ReadsTests {
  private func at(_ seconds: Int64) -> Instant { Instant(nanoseconds: seconds * 1_000_000_000) }
  private func reads(since times: Int64...) -> Reads {
    var reads = Reads(firstContext: 7)
    for time in times { reads.add(RecordingCaller(), now: at(time)) }
    return reads
  }

  @Test func `a read waits no longer than its time, however often its index is requested again`() {
    var reads = reads(since: 1, 4)
    reads.beginRequest()
    reads.add(RecordingCaller(), now: at(6))
    let context = reads.nextContext(now: at(7))
    #expect(reads.removeLate(now: at(6), after: .seconds(5)).isEmpty)
    #expect(reads.removeLate(now: at(7), after: .seconds(5)).map(\.since) == [at(1)])
    #expect(reads.isRequested)
    reads.confirm(ReadState(index: 3, context: context))
    #expect(reads.removeLate(now: at(10), after: .seconds(5)).map(\.since) == [at(4)])
    #expect(!reads.isRequested && reads.index == nil && reads.count == 1)
  }

  @Test func `a read fails in time also where no index could be requested`() {
    var reads = reads(since: 1)
    #expect(reads.removeLate(now: at(9), after: .seconds(5)).count == 1)
    #expect(reads.isEmpty)
  }

  @Test func `a reply counts if it was requested after its reads began, even if the request was repeated`() {
    var reads = reads(since: 1)
    let earlier = reads.nextContext(now: at(0))
    reads.beginRequest()
    let first = reads.nextContext(now: at(1))
    _ = reads.nextContext(now: at(2))
    reads.confirm(ReadState(index: 5, context: earlier))
    #expect(reads.index == nil)
    reads.confirm(ReadState(index: 8, context: first))
    var ready: [Reads.Waiting] = []
    reads.removeReady(applied: 7, into: &ready)
    #expect(ready.isEmpty)
    reads.removeReady(applied: 8, into: &ready)
    #expect(ready.count == 1 && reads.isEmpty)
  }

  @Test func `requests overlap on a slow network, and each serves only the reads that came before it`() {
    var reads = reads(since: 1)
    reads.beginRequest()
    let first = reads.nextContext(now: at(1))
    #expect(!reads.mayRequest(now: at(1)))
    reads.roundTrip = .seconds(8)
    var last = first
    while reads.mayRequest(now: at(1)) {
      reads.add(RecordingCaller(), now: at(1))
      reads.beginRequest()
      last = reads.nextContext(now: at(1))
    }
    #expect(reads.count == Limits.Replica.promptReadRounds && reads.mayRequest(now: at(2)))
    for (context, count) in [(first, 1), (last, reads.count - 1)] {
      var ready: [Reads.Waiting] = []
      reads.confirm(ReadState(index: 3, context: context))
      reads.removeReady(applied: 3, into: &ready)
      #expect(ready.count == count)
    }
    #expect(reads.isEmpty)
  }

  @Test func `the index of a new leader replaces one that was never committed`() {
    var reads = reads(since: 1)
    reads.beginRequest()
    for index: UInt64 in [9, 4] {
      reads.confirm(ReadState(index: index, context: reads.nextContext(now: at(1))))
    }
    #expect(reads.index == 4)
  }

  @Test func `many reads wait for others, while these come and not for long`() {
    let pause = Limits.Replica.gatheringPause
    var reads = Reads(firstContext: 7)
    var now = at(1)
    func add(_ count: Int) { for _ in 0..<count { reads.add(RecordingCaller(), now: now) } }
    func waits() -> Bool { reads.waitForMore(now: now) }
    add(Limits.Replica.gatheringReads - 1)
    #expect(!waits())
    add(1)
    #expect(waits())
    now = now + pause
    #expect(!waits())
    add(1)
    #expect(waits())
    reads.beginRequest()
    add(Limits.Replica.gatheringReads)
    let began = now
    while waits() {
      now = now + TimeSpan(nanoseconds: pause.nanoseconds / 2)
      add(1)
    }
    #expect(now - began >= Limits.Replica.gatheringTime)
    #expect(now - began < Limits.Replica.gatheringTime + pause)
  }

  @Test func `a reply that comes after its reads have failed does not answer later reads`() {
    var reads = reads(since: 1)
    reads.beginRequest()
    let context = reads.nextContext(now: at(1))
    #expect(reads.removeLate(now: at(9), after: .seconds(5)).count == 1)
    reads.confirm(ReadState(index: 3, context: context))
    reads.add(RecordingCaller(), now: at(10))
    reads.beginRequest()
    _ = reads.nextContext(now: at(10))
    var ready: [Reads.Waiting] = []
    reads.removeReady(applied: 9, into: &ready)
    #expect(ready.isEmpty && reads.isWaitingForIndex)
  }
}
