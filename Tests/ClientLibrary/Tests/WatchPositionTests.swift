import SwiftProtobuf
import Testing

@testable import EtcdClient

@Suite struct WatchPositionTests {
  let start = ContinuousClock.now
  let answer = Etcdserverpb_WatchResponse.with { ($0.watchID, $0.header.revision) = (-1, 50) }
  let event = Etcdserverpb_WatchResponse.with { $0.events = [.with { $0.kv.modRevision = 20 }] }

  /// The resume revision and the number of events after each response, which arrive `gap` apart.
  func steps(_ responses: [Etcdserverpb_WatchResponse], gap: Duration = .seconds(1)) -> [[Int]] {
    var position = WatchPosition.after(10)
    return responses.enumerated().map {
      let count = position.advance(by: $1, now: start + gap * $0).count
      return [Int(position.next), count]
    }
  }

  @Test func `progress counts once a later answer confirms it`() {
    #expect(steps([answer, answer]) == [[11, 0], [51, 0]])
    #expect(steps([answer, answer], gap: .milliseconds(1)) == [[11, 0], [11, 0]])
  }

  @Test func `an answer that overtakes an event does not lose it`() {
    #expect(steps([answer, event, answer]) == [[11, 0], [21, 1], [21, 0]])
    #expect(steps([answer, answer, event, event]) == [[11, 0], [51, 0], [21, 1], [21, 0]])
  }
}
