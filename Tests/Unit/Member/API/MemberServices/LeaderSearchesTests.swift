import EtcdBase
import EtcdEvent
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdMemberServices
@testable import EtcdMemoryMember

@Suite struct LeaderSearchesTests {
  @Test func `the callers of one name share a search, and each gets the oldest key once`() {
    let replica = MemoryReplica()
    let loop = EventLoop()
    for key in ["a/2", "a/1", "b/1"] { replica.proposeOwn(.put(PutRequest(key: key.bytes))) { _ in } }
    let searches = LeaderSearches(replica.stateMachine.store, replica, loop)
    var leaders: [String: [Bytes?]] = [:]
    for _ in 0..<200 {
      for name in ["a", "b", "c"] {
        searches.find(name.bytes) { leader, _ in leaders[name, default: []].append(leader?.key) }
      }
    }
    #expect(searches.ready.count == 3)
    for _ in 0..<100 { loop.runDeferred() }
    let expected: [String: Bytes?] = ["a": "a/2".bytes, "b": "b/1".bytes, "c": nil]
    #expect(leaders == expected.mapValues { Array(repeating: $0, count: 200) })
    withExtendedLifetime((searches, replica)) {}
  }
}
