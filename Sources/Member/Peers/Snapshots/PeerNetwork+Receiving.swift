import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMonitoring
import EtcdRaft
import EtcdReplica
import EtcdStorage
import EtcdTelemetry
import EtcdWire

// What receiving a bbolt image and receiving a direct state transfer have in common.

extension PeerNetwork {
  /// Nil if this member accepts the message of a snapshot.
  func refusal(ofSnapshot message: RaftMessage) -> (status: Int, reason: String)? {
    guard message.type == .snap else { return (400, "wrong raft message type") }
    guard message.to == member.status.id.rawValue, message.isValid else {
      return (400, "a snapshot that no member sends")
    }
    return replica.stall.map { (500, $0.message) }
  }

  /// Nil if no other snapshot is being received. The sender of this one tries again later.
  func makeWay(for message: RaftMessage) -> (status: Int, reason: String)? {
    guard let earlier: any IncomingSnapshot = snapshotReceiver else { return nil }
    // A leader sends one at a time, so it has given the earlier one up. The end of that connection may never arrive.
    if message.from == member.status.leaderID { earlier.cancel() }
    return (500, "another snapshot is being received")
  }

  func refuseSnapshot(_ exchange: Exchange, _ status: Int, _ reason: String) {
    log(.warning, "refused a snapshot: \(reason)")
    PlainText.reply(exchange, status, reason + "\n", transport.identity.clusterHeader)
    transport.snapshotReceiveFailed(from: exchange.claimedSender)
  }

  func beganReceiving(_ message: RaftMessage, totalBytes: Int64? = nil) {
    phases.beginTransfer(totalBytes: totalBytes)
    let from: MemberID = MemberID(message.from)
    log(.info, "receiving database snapshot [index: \(message.snapshot.metadata.index), from \(from.hex)] ...")
    transport.metrics[from, default: PeerMetrics()].snapshotsReceived.underWay += 1
  }

  /// - Parameter problem: nil if the store is durable under its name.
  func endedReceiving(_ message: RaftMessage, began: Instant, problem: String?) {
    snapshotReceiver = nil
    phases.endTransfer()
    let (index, from, took): (UInt64, MemberID, TimeSpan) = (
      message.snapshot.metadata.index, MemberID(message.from), loop.now - began
    )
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
}

extension SnapStore {
  /// Why a further store of this size would take the space that the WAL needs. Nil if it fits, or if the free space is unknown.
  func shortage(forStoreOf bytes: Int64) -> String? {
    let needed: Int64 = min(bytes, .max / 2) + Limits.Store.diskReserveBytes
    guard let free: Int64 = try? SystemDisk().freeBytes(at: directory), free < needed else { return nil }
    return "installing it takes \(needed) bytes, and \(free) are free in \(directory)"
  }
}
