import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMonitoring
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdStoreFiles
import EtcdTelemetry
import EtcdTransfer
import EtcdWire

// The follower's side of a snapshot: admits its message, and passes it to Raft once `Transfer` has saved the store. `ReplicaDriver` installs it.

extension PeerNetwork: PushHost {
  package func refusal(ofSnapshot message: RaftMessage) -> (status: Int, reason: String)? {
    guard message.type == .snap else { return (400, "wrong raft message type") }
    guard message.to == member.status.id.rawValue, message.isValid else {
      return (400, "a snapshot that no member sends")
    }
    return replica.stall.map { (500, $0.message) }
  }

  package var replyHeaders: HeaderList { transport.identity.clusterHeader }

  /// Why this member keeps refusing the leader's store for lack of disk space; nil if it does not.
  package var transferShortage: String? { pushReceiver?.shortage }

  package func retriesAtOnce(_ sender: MemberID) -> Bool { replica.releases.runsGo(sender) }

  package var unappliedIndexes: Range<UInt64> { replica.node.log.applied + 1..<replica.node.log.committed + 1 }

  package func isSuperseded(by message: RaftMessage) -> Bool {
    let place = message.snapshot.metadata
    return replica.history.isSuperseded(
      by: LogPoint(index: place.index, term: place.term), from: MemberID(message.from))
  }

  package func refuseSnapshot(_ exchange: Exchange, _ status: Int, _ reason: String) {
    log.paced(by: "\(reason)")?(.warning, "refused a snapshot: \(reason)")
    PlainText.reply(exchange, status, reason + "\n", transport.identity.clusterHeader)
    transport.snapshotReceiveFailed(from: exchange.claimedSender)
  }

  package func beganReceiving(_ message: RaftMessage) {
    let from: MemberID = MemberID(message.from)
    log(.info, "receiving database snapshot [index: \(message.snapshot.metadata.index), from \(from.hex)] ...")
    transport.metrics[from, default: PeerMetrics()].snapshotsReceived.underWay += 1
  }

  package func endedReceiving(_ message: RaftMessage, failure problem: TransferFailure?, took: TimeSpan) {
    let (index, from) = (message.snapshot.metadata.index, MemberID(message.from))
    transport.metrics[from]?.snapshotsReceived.ended(hasFailed: problem != nil, took: took)
    if let problem {
      transport.receiveFailed(from: from)
      return log(.error, "failed to save incoming database snapshot [index: \(index)]: \(problem)")
    }
    member.metrics.snapStoreSave.observe(took)
    log(
      .info, "successfully received and saved database snapshot [index: \(index)]",
      zap: ZapLine(
        .info, "received and saved database snapshot", LogField("remote-snapshot-sender-id", from.hex),
        LogField("incoming-snapshot-index", index), LogField("download-took", took)))
  }

  package func deliver(_ message: RaftMessage, with snapshot: RaftSnapshot) {
    var complete = message
    complete.snapshot = snapshot
    let from = MemberID(message.from)
    if !message.snapshot.hasTree || replica.releases.dropsV2Data(from) { keepV2Data(in: &complete) }
    input.receive(complete, from: from)
  }

  /// A snapshot that cannot carry v2 data does not mean that the data was deleted, and this member may have the only copy.
  private func keepV2Data(in message: inout RaftMessage) {
    guard let tree = replica.stateMachine.membership.addingClientData(to: message.snapshot.data ?? []) else {
      return
    }
    message.snapshot.data = tree
    log(
      .warning,
      "the snapshot of member \(MemberID(message.from).hex) has no v2 data, because Go etcd 3.7 and later store none. This "
        + "member keeps its own v2 keys, users and roles, which lack any v2 writes that it missed before index "
        + "\(message.snapshot.metadata.index). Move that data to the v3 API")
  }
}
