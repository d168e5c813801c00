import EtcdBase
import EtcdWire
import Testing

@testable import EtcdSharing

@Suite struct WatchStreamRulesTests {
  private func created(_ id: Int64) -> WatchResponse {
    WatchResponse(watchID: id, created: true, canceled: id == -1)
  }

  @Test func `an upstream that chooses its own IDs gets one request at a time`() {
    var ids = UpstreamWatchIDs()
    for (chosen, group): (Int64, Int64) in [(0, 1), (1, 2)] {
      ids.requested(group)
      #expect(!ids.mayRequest)
      #expect(ids.confirmed(created(chosen)) == group)
    }
    #expect(ids.areHonored == false && ids.group(of: 1) == 2)
    #expect(ids.remove(1) == 0)
  }

  @Test func `an upstream that honors IDs gets many requests, and refuses them in order`() {
    var ids = UpstreamWatchIDs()
    ids.requested(1)
    _ = ids.confirmed(created(1))
    for group: Int64 in 2...4 { ids.requested(group) }
    #expect(ids.mayRequest)
    #expect([3, -1, 4].map { ids.confirmed(created($0)) } == [3, 2, 4])
    #expect(!ids.hasUnconfirmed && ids.remove(2) == nil)
  }

  @Test(arguments: [false, true])
  func `a stream is given up after two seconds of failures, unless they are excused`(isExcused: Bool) {
    var failures = StreamFailures()
    let last = (0...100 as ClosedRange<Int64>).first {
      failures.note(openedAt: at($0 * 100), isExcused: isExcused, at: at($0 * 100 + 1))
    }
    #expect(last == (isExcused ? nil : 20))
  }
}
