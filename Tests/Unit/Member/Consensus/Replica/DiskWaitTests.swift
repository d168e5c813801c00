import EtcdBase
import EtcdMVCC
import EtcdMemoryStore
import EtcdRaft
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdReplica

@Suite struct DiskWaitTests {
  @Test func `entries wait for their rows together, while Raft goes on and the loop is idle`() throws {
    let backend = ColdBackend()
    let lone = LoneReplica(backend: backend)
    let (replica, store) = (lone.replica, lone.replica.stateMachine.store)
    func putAll() throws {
      for key in UInt8(1)...20 {
        let put = PutRequest(key: [key], prevKv: true)
        try replica.proposeOwn(.put(put), id: replica.requestIDs.next(), by: nil, now: Instant(nanoseconds: 1))
      }
      lone.run()
    }
    try putAll()
    backend.evict()
    try putAll()
    try lone.put(1, bytes: 1)
    #expect(store.currentRevision == 21 && replica.node.log.committed == replica.node.log.applied + 21)
    backend.reapReads()
    #expect(replica.hasWork)
    lone.run()
    #expect(store.currentRevision == 42 && backend.blockingReads == 0 && backend.rounds == 1)
  }
}
