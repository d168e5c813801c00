import EtcdBase
import EtcdDiagnosis
import EtcdEvent
import EtcdInterfaces
import EtcdMonitoring
import EtcdReplica
import EtcdStateMachine
import EtcdWire

// Snapshots between members: the whole state at one index, for a member that is too far behind. `ReplicaDriver` installs
// received ones. As etcd 3.4: etcdserver/snapshot_merge.go.

extension PeerNetwork {
  /// Sends the snapshot that Raft's message requests. The replica gets a report in any case.
  func sendSnapshot(_ message: RaftMessage) {
    let receiver = MemberID(message.to)
    guard transport.snapshotSenders.count < Limits.Peer.snapshots, let peer = transport.peers[receiver] else {
      return reportSnapshot(receiver, hasBegun: false, problem: "too many snapshots are on their way")
    }
    let url = peer.url
    let patience: TimeSpan = Backoff(
      from: replica.options.electionTimeout, doublings: Limits.Peer.snapshotDoublings
    )
    .delay(after: peer.silentSnapshots)
    transport.metrics[receiver, default: PeerMetrics()].snapshotsSent.underWay += 1
    replica.sendingSnapshot()
    replica.captureState(for: receiver) { [unowned self] captured in
      var merged = message
      merged.snapshot = captured.snapshot
      let index = merged.snapshot.metadata.index
      let began = loop.now
      var sender: (any OutgoingSnapshot)?
      let done: (String?) -> Void = { [unowned self] problem in
        transport.snapshotSenders.removeAll { $0 === sender }
        sender = nil
        transport.metrics[receiver]?.snapshotsSent.ended(hasFailed: problem != nil, took: loop.now - began)
        if problem == SnapshotSender.silent { transport.peers[receiver]?.silentSnapshots += 1 }
        if problem == nil {
          transport.peers[receiver]?.silentSnapshots = 0
          transport.peers[receiver]?.needsImage = false
          log(
            .info,
            "database snapshot [index: \(index), to: \(receiver.hex)] sent out successfully, took \((loop.now - began).seconds)s",
            zap: ZapLine(
              .info, "sent database snapshot", LogField("snapshot-index", index),
              LogField("remote-peer-id", receiver.hex),
              LogField("took", loop.now - began)))
        }
        reportSnapshot(receiver, problem: problem)
      }
      sender =
        receivesStreams(receiver)
        ? TransferSender(merged, captured.view, self, patience: patience, done: done)
        : SnapshotSender(
          merged, captured.view, transport, member.completions, to: url, patience: patience, done: done)
      if let sender { transport.snapshotSenders.append(sender) }
    }
  }

  /// A refusal counts only while the leader keeps repeating the transfer.
  package var refusedTransfers: [RefusedTransfer] {
    transport.peers.sorted { $0.key.rawValue < $1.key.rawValue }.compactMap { id, peer in
      guard replica.isLeader, let (reason, time) = peer.shortage,
        loop.now - time < Limits.Snapshot.noSpacePause * 2
      else { return nil }
      return RefusedTransfer(by: id, reason)
    }
  }

  private func receivesStreams(_ receiver: MemberID) -> Bool {
    replica.releases.told[receiver]?.level ?? .none >= .fourth
      && replica.releases.role(of: receiver) != .witness
      && transport.peers[receiver]?.needsImage == false
  }

  private func reportSnapshot(_ receiver: MemberID, hasBegun: Bool = true, problem: String?) {
    if let problem {
      log(.warning, "database snapshot to \(receiver.hex) failed to be sent out (\(problem))")
      transport.metrics[receiver]?.sendFailures += 1
    }
    replica.reportSnapshot(receiver, isSent: problem == nil, hasBegun: hasBegun, now: loop.now)
  }
}
