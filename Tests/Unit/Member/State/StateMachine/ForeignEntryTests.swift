import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdWire
import Testing

@testable import EtcdStateMachine
@testable import EtcdV2Tree

/// Entries that no member proposes. Any client of the peer port can put them into the log of all members, where they
/// stay.
@Suite struct ForeignEntryTests {
  private let backend = MemoryBackend()
  private let tree = V2Store()
  private let membership: ClusterMembership
  private let stateMachine: StateMachine

  init() throws {
    membership = ClusterMembership(clusterID: ClusterID(1), tree: tree, backend: backend)
    stateMachine = StateMachine(
      backend: backend, v2: tree, membership: membership,
      options: .init(quota: Quota(quotaBackendBytes: -1), seed: 1))
    for id in [7, 8] as [UInt64] {
      try membership.apply(
        change(.addNode, id, MemberRecord(id: MemberID(id), peerURLs: ["http://127.0.0.1:\(id)"])))
    }
  }

  private func change(_ type: ConfChangeType, _ id: UInt64, _ member: MemberRecord? = nil) -> ConfChange {
    ConfChange(type: type, nodeID: id, context: member?.changeContext(isPromotion: false))
  }

  private func apply(_ type: EntryType, _ data: Bytes, index: UInt64 = 1) -> Applied {
    let entry = Entry(type: type, term: 1, index: index, data: data)
    return stateMachine.apply(entry, now: Instant(nanoseconds: 0), needsReply: { _ in false })
  }

  @Test func `what cannot be read changes nothing`() {
    let before = tree.save()
    for type in [.normal, .confChange, .confChangeV2, .unrecognized(9)] as [EntryType] {
      let applied = apply(type, [0xFF, 0xFF, 1, 2])
      guard case .failed(.unreadableEntry) = applied.result else {
        Issue.record("\(type): \(applied.result)")
        continue
      }
      #expect(applied.change == nil)
    }
    #expect(tree.save() == before && stateMachine.store.currentRevision == 1)
  }

  @Test func `an alarm of no kind by nobody, which an earlier member took into its log, is applied`() {
    let request = InternalRaftRequest(
      body: .alarm(AlarmRequest(action: .activate)), header: RequestHeader(id: 1))
    guard case .alarm(let reply) = apply(.normal, request.encoded()).result else {
      Issue.record("no answer of an alarm")
      return
    }
    #expect(reply.alarms.isEmpty && backend.pairs(.alarm).isEmpty)
  }

  @Test func `members stay who can decide something, and each is itself`() throws {
    #expect(apply(.confChange, change(.removeNode, 0).encoded()).change?.isAccepted == false)
    let other = MemberRecord(id: MemberID(9), peerURLs: ["http://127.0.0.1:9"])
    #expect(apply(.confChange, change(.addNode, 10, other).encoded()).change?.isAccepted == false)
    #expect(apply(.confChange, change(.removeNode, 7).encoded()).change?.isAccepted == true)
    #expect(apply(.confChange, change(.removeNode, 8).encoded()).change?.isAccepted == false)
    #expect(membership.members.map(\.id) == [MemberID(8)])
  }
}
