import EtcdBackend
import EtcdBase
import EtcdWire
import Testing

@testable import EtcdStateMachine
@testable import EtcdV2Tree

/// Members of etcd 3.5 and 3.6 expect term and members beside the consistent index.
struct PlaceTests {
  private let backend = MemoryBackend()

  private func machine() -> StateMachine {
    let tree = V2Store()
    return StateMachine(
      backend: backend, v2: tree,
      membership: ClusterMembership(clusterID: ClusterID(1), tree: tree, backend: backend),
      options: StateMachine.Options(quota: Quota(quotaBackendBytes: 0), seed: 1))
  }

  private func apply(_ machine: StateMachine, _ index: UInt64, term: UInt64) {
    _ = machine.apply(Entry(term: term, index: index), now: Instant(nanoseconds: 0)) { _ in false }
  }

  private var term: UInt64? {
    backend.get(.meta, MetaKey.term.bytes).flatMap { $0.withSpan(MetaKey.decode) }
  }

  @Test
  func `the store has the term of its last entry, and entries applied again do not bring back an older one`() {
    let first = machine()
    apply(first, 1, term: 1)
    #expect(term == 1)
    apply(first, 2, term: 4)
    #expect(term == 4)
    let restarted = machine()
    apply(restarted, 1, term: 1)
    #expect(term == 4)
    apply(restarted, 3, term: 4)
    apply(restarted, 4, term: 5)
    #expect(term == 5)
  }

  @Test func `members are stored as Go writes them, unless the store is ahead of their entry`() {
    let state = machine()
    apply(state, 7, term: 2)
    state.store(ConfState(voters: [1, 3], learners: [9]), at: 7)
    let stored = "{\"voters\":[1,3],\"learners\":[9],\"auto_leave\":false}".bytes
    #expect(backend.get(.meta, MetaKey.confState.bytes) == stored)
    state.store(ConfState(voters: [1]), at: 6)
    #expect(backend.get(.meta, MetaKey.confState.bytes) == stored)
    state.store(SnapshotMetadata(confState: ConfState(voters: [5]), index: 7, term: 3))
    #expect(
      term == 3 && backend.get(.meta, MetaKey.confState.bytes) == "{\"voters\":[5],\"auto_leave\":false}".bytes)
  }
}
