import EtcdBase
import EtcdMonitoring
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdWire

/// Keeps entries from members that would end at them. `OwnRequests` refuses this member's own proposals; this covers the proposals of other
/// members, and entries that were written before a member joined or was upgraded.
final class EntryGuard {
  private let releases: ClusterReleases
  private let replica: Replica
  private let log: Log
  private var proposalPace: NoticePace = NoticePace()
  private var snapshotPace: NoticePace = NoticePace()
  private var witnessPace: NoticePace = NoticePace()

  init(_ releases: ClusterReleases, _ replica: Replica, log: Log) {
    self.releases = releases
    self.replica = replica
    self.log = log
  }

  /// Removes the entries that a member cannot read from a forwarded proposal. Their callers get a timeout: Raft has no message to refuse them.
  func filter(proposal: inout RaftMessage, now: Instant) {
    let sender: MemberID = MemberID(proposal.from)
    proposal.entries.removeAll { entry in
      guard let refusal = releases.refusalByMember(of: EntryKind(entry)) else { return false }
      if proposalPace.isDue(true, now: now) { log(.warning, "dropped a proposal of \(sender.hex): \(refusal)") }
      return true
    }
  }

  /// Whether a message may be sent. If not, Raft has got the report of its loss.
  func admits(_ message: RaftMessage, now: Instant) -> Bool {
    switch message.type {
    case .app where message.to == replica.node.witness, .snap where message.to == replica.node.witness:
      admitsToWitness(message, now: now)
    case .app: admitsAppend(message.entries, to: MemberID(message.to))
    case .snap: admitsSnapshot(to: MemberID(message.to), now: now)
    default: true
    }
  }

  /// A member that was added as a witness may run Go etcd, which would take the emptied entries for data, and could lead.
  private func admitsToWitness(_ message: RaftMessage, now: Instant) -> Bool {
    let receiver: MemberID = MemberID(message.to)
    let told: MemberRole? = releases.told[receiver]?.role
    if told == .witness { return true }
    if witnessPace.isDue(told != nil, now: now) {
      log(
        .error,
        "member \(receiver.hex) was added as a witness, but runs Go etcd: it gets no entries. Replace it"
      )
    }
    if message.type == .snap {
      replica.reportSnapshot(receiver, isSent: false, hasBegun: false, now: now)
    } else {
      replica.reportUnreachable(receiver)
    }
    return false
  }

  private func admitsAppend(_ entries: [Entry], to receiver: MemberID) -> Bool {
    guard let release = releases.told[receiver], release.isGo,
      let unreadable = entries.last(where: { !EntryKind($0).isRead(by: release) })
    else { return true }
    replica.replaceBySnapshot(through: unreadable.index)
    replica.reportUnreachable(receiver)
    return false
  }

  private func admitsSnapshot(to receiver: MemberID, now: Instant) -> Bool {
    guard let refusal = releases.refusalOfSnapshot(by: receiver) else { return true }
    if snapshotPace.isDue(true, now: now) {
      log(.error, "sent no snapshot, because the cluster has v2 keys: \(refusal)")
    }
    replica.reportSnapshot(receiver, isSent: false, hasBegun: false, now: now)
    return false
  }
}
