import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdInterfaces
import EtcdJoin
import EtcdMVCC
import EtcdPeers
import EtcdPlatform
import EtcdReplica
import EtcdStateMachine

extension Presence {
  /// The part that does not change while this program runs.
  init(_ settings: Settings) {
    self.init(
      name: settings.name, peerURLs: settings.advertisePeerURLs.map(\.text).sorted(),
      process: System.random(in: 1...UInt64.max))
    (clientURLs, etcdctl) = (settings.advertiseClientURLs.map(\.text), EtcdctlCall(settings))
    etcdctl.helmRelease = ProcessEnvironment["MEMBER_HELM_RELEASE"]
  }

  /// Adds the state of a running member.
  mutating func describe(_ member: MemberContext, _ status: MemberStatus) {
    adopt(status, clusterID: member.status.clusterID.rawValue)
    clientURLs = member.withClientScheme(member.settings.advertiseClientURLs).map(\.text)
    leads = status.leader == status.id
    revision = status.isWitness ? nil : member.stateMachine.store.currentRevision
    if let revision {
      let store = member.stateMachine.store
      // The row of a revision bump has the empty key, which clients cannot see.
      keys = Int64(store.keyCount - (store.row(of: [], at: revision) == nil ? 0 : 1))
    }
    seats = member.proposer.releases.members.map { record in
      var seat = Seat(id: record.id, name: record.name, peerURLs: record.peerURLs.sorted())
      (seat.isLearner, seat.isWitness, seat.hasServed) = (
        record.isLearner, record.isWitness, !record.clientURLs.isEmpty
      )
      return seat
    }
    hasMoved = seat(status.id)?.peerURLs != peerURLs
  }
}
