import EtcdEvent
import EtcdInterfaces
import EtcdStateMachine
import EtcdV2Tree
import EtcdWire

/// As leader, removes expired keys of the v2 tree with a log entry that carries the time; only while some key has a TTL.
/// As etcd 3.4: etcdserver/server.go, sync. On every member it lets a thread free removed directories.
final class TreeExpiry {
  private let tree: V2Store
  private unowned let proposer: any Proposer
  private unowned let status: any ReplicaStatus
  private let loop: EventLoop
  private let longWork: LongWork
  /// An entry is proposed and not applied yet.
  private var isProposing = false

  init(_ member: MemberContext) {
    tree = member.stateMachine.v2
    proposer = member.proposer
    status = member.status
    loop = member.loop
    longWork = member.longWork
  }

  func step() {
    if let removed: V2Removed = tree.takeRemoved() {
      let free: LongWork.Work = {
        removed.free()
        return []
      }
      longWork.begin({ free }, { _ in })
    }
    guard status.isLeader, tree.hasExpiringKeys, !isProposing, !status.isStopping else { return }
    isProposing = true
    let now = loop.wallNanoseconds
    let cutoff = tree.expiryCutoff(now: now)
    proposer.propose(V2Request(method: "SYNC", time: cutoff), isOwn: true) { [unowned self] outcome in
      isProposing = false
      // When very many keys expire together, each entry removes some of them.
      if cutoff < now, outcome == .done { loop.post { [weak self] in self?.step() } }
    }
  }
}
