import EtcdBase
import EtcdDiagnosis
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMonitoring
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdTransfer
import EtcdWire

// The leader's side of a snapshot: chooses the encoding and the time, and reports the result to Raft. `Transfer` moves the store.
// As etcd 3.4: etcdserver/snapshot_merge.go.

extension PeerNetwork: PushOwner {
  /// Sends the snapshot that Raft's message requests. The replica gets a report in any case.
  func sendSnapshot(_ message: RaftMessage) {
    let receiver = MemberID(message.to)
    guard transport.pushes.count < Limits.Peer.snapshots,
      let retries = transport.peers[receiver]?.transferRetries
    else {
      return reportSnapshot(receiver, hasBegun: false, problem: "too many snapshots are on their way")
    }
    // Raft asks again with its next heartbeat.
    guard retries.remainingDelay(now: loop.now) == .zero else {
      return replica.reportSnapshot(receiver, isSent: false, hasBegun: false, now: loop.now)
    }
    let patience = Backoff(from: replica.options.electionTimeout, doublings: Limits.Transfer.stallDoublings)
    transport.metrics[receiver, default: PeerMetrics()].snapshotsSent.underWay += 1
    replica.sendingSnapshot()
    replica.captureState(for: receiver) { [unowned self] captured in
      var merged = message
      merged.snapshot = captured.snapshot
      transport.pushes.append(
        StorePush(
          merged, encode(captured, for: receiver), owner: self, transport.dialer,
          patience: patience.delay(after: retries.stalls), log: transport.log))
    }
  }

  private func encode(_ state: CapturedState, for receiver: MemberID) -> OutgoingStore {
    let releases = replica.releases
    let receivesStreams =
      releases.runsSwift(receiver) && releases.role(of: receiver) != .witness
      && transport.peers[receiver]?.needsImage == false
    return OutgoingStore(
      state, receivesStreams ? .stream : .image, isStamped: !releases.runsGo(receiver), member)
  }

  /// The transfers from and to this member that fail for lack of disk space.
  package var refusedTransfers: [RefusedTransfer] {
    guard replica.isLeader else { return transferShortage.map { [RefusedTransfer(by: replica.id, $0)] } ?? [] }
    return transport.peers.sorted { $0.key < $1.key }.compactMap { id, peer in
      peer.transferRetries.shortage(now: loop.now).map { RefusedTransfer(by: id, $0) }
    }
  }

  package func destination(of message: RaftMessage) throws(TransferFailure) -> EndpointURL {
    guard replica.isLeader, replica.node.term == message.term else {
      throw TransferFailure(.other, "this member is no longer the leader")
    }
    guard let peer = transport.peers[MemberID(message.to)] else {
      throw TransferFailure(.other, "the member was removed")
    }
    if peer.isUnsupported { throw TransferFailure(.other, LinkObstacle.unsupportedReleaseText) }
    return peer.url
  }

  package var pushHeaders: HeaderList { transport.linkHeaders }

  package func pushed(bytes: Int, to receiver: MemberID) { transport.sent(bytes, to: receiver) }

  package func pushEnded(_ push: StorePush, failure: TransferFailure?) {
    let (receiver, index, took) = (push.receiver, push.message.snapshot.metadata.index, loop.now - push.began)
    transport.pushes.removeAll { $0 === push }
    transport.metrics[receiver]?.snapshotsSent.ended(hasFailed: failure != nil, took: took)
    transport.peers[receiver]?.transferRetries.ended(failure, took: took, now: loop.now)
    // The peer URL may lead to Go etcd by now.
    if failure?.kind == .notUnderstood { transport.peers[receiver]?.needsImage = true }
    if failure == nil {
      transport.peers[receiver]?.needsImage = false
      log(
        .info,
        "database snapshot [index: \(index), to: \(receiver.hex)] sent out successfully, took \(took.seconds)s",
        zap: ZapLine(
          .info, "sent database snapshot", LogField("snapshot-index", index),
          LogField("remote-peer-id", receiver.hex), LogField("took", took)))
    }
    reportSnapshot(receiver, problem: failure?.description)
  }

  private func reportSnapshot(_ receiver: MemberID, hasBegun: Bool = true, problem: String?) {
    if let problem {
      log(.warning, "database snapshot to \(receiver.hex) failed to be sent out (\(problem))")
      transport.metrics[receiver]?.sendFailures += 1
    }
    replica.reportSnapshot(receiver, isSent: problem == nil, hasBegun: hasBegun, now: loop.now)
  }
}
