import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMonitoring
import EtcdStoreFiles
import EtcdTelemetry
import EtcdWire

/// What a `PushReceiver` needs from the follower's network.
package protocol PushHost: AnyObject {
  var replyHeaders: HeaderList { get }
  /// Nil if this member accepts the message of a snapshot.
  func refusal(ofSnapshot message: RaftMessage) -> (status: Int, reason: String)?
  func refuseSnapshot(_ exchange: Exchange, _ status: Int, _ reason: String)
  /// Whether the sender is Go etcd, which repeats a failed transfer with every heartbeat and waits for a reply without a limit.
  func retriesAtOnce(_ sender: MemberID) -> Bool
  /// The indexes that are committed here, and not applied yet.
  var unappliedIndexes: Range<UInt64> { get }
  /// Whether the snapshot is known to contain everything in this member's store.
  func isSuperseded(by message: RaftMessage) -> Bool
  func beganReceiving(_ message: RaftMessage)
  func endedReceiving(_ message: RaftMessage, failure: TransferFailure?, took: TimeSpan)
  /// Passes the message to Raft. `snapshot` differs from the message's own if its v2 tree was rebuilt.
  func deliver(_ message: RaftMessage, with snapshot: RaftSnapshot)
}

/// Admits the stores that leaders push to this member, one at a time.
/// As etcd 3.4: rafthttp/http.go, snapshotHandler, and snap/db.go, SaveDBFrom.
package final class PushReceiver {
  /// It holds this receiver.
  unowned let host: any PushHost
  let member: MemberContext
  let destination: Destination
  /// It is kept after its end, in case its sender repeats the last part.
  private var latest: Reception?
  private var retries: (sender: UInt64, schedule: RetrySchedule) = (0, RetrySchedule())

  package init(_ host: any PushHost, _ member: MemberContext, _ destination: Destination) {
    (self.host, self.member, self.destination) = (host, member, destination)
  }

  /// Why this member keeps refusing the leader's store for lack of disk space; nil if it does not.
  package var shortage: String? { retries.schedule.shortage(now: member.loop.now) }

  package func stop() { latest?.cancel() }

  func reception(of label: PartLabel) -> Reception? { latest?.label?.transfer == label.transfer ? latest : nil }

  /// Decodes the message with which a transfer begins. Returns nil after it has refused the request.
  func admit(_ encoded: Bytes, _ encoding: StoreEncoding, _ exchange: Exchange) -> RaftMessage? {
    guard let message = try? RaftMessage(decoding: encoded),
      encoding == .image || message.snapshot.hasTree && destination.keepsStore
    else {
      host.refuseSnapshot(exchange, 400, "error unmarshalling raft message")
      return nil
    }
    guard let (status, reason) = host.refusal(ofSnapshot: message) ?? makeWay(for: message) else {
      return message
    }
    host.refuseSnapshot(exchange, status, reason)
    return nil
  }

  /// Nil if no other store is being received. The sender of this one tries again later.
  private func makeWay(for message: RaftMessage) -> (status: Int, reason: String)? {
    guard let earlier = latest, earlier.outcome == nil else { return nil }
    // A leader sends one at a time, so it has given the earlier one up. The end of that connection may never arrive.
    if message.from == member.status.leaderID { earlier.cancel() }
    return (500, "another snapshot is being received")
  }

  /// A sender that does not back off by itself is made to wait here, with its request unread.
  func begin(_ message: RaftMessage, _ label: PartLabel?, _ exchange: Exchange) -> Reception {
    if retries.sender != message.from { retries = (message.from, RetrySchedule()) }
    let waits = label == nil && host.retriesAtOnce(MemberID(message.from))
    let pause = waits ? retries.schedule.remainingDelay(now: member.loop.now) : .zero
    let reception = Reception(message, label, exchange, after: pause, self)
    latest = reception
    return reception
  }

  func ended(_ message: RaftMessage, _ result: ReceivingThread.Outcome, took: TimeSpan) {
    let failure: TransferFailure? = if case .failure(let failure) = result { failure } else { nil }
    // A sender that comes back after an outage need not wait.
    if failure?.isOfNetwork != true { retries.schedule.ended(failure, took: took, now: member.loop.now) }
    host.endedReceiving(message, failure: failure, took: took)
    guard case .success((let snapshot, let syncTime)) = result else { return }
    member.metrics.snapStoreSync.observe(syncTime)
    host.deliver(message, with: snapshot)
  }
}
