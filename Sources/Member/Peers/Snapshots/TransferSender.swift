import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMonitoring
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdStorage
import EtcdTelemetry
import EtcdTransport
import EtcdWire

/// The requests of a direct state transfer. Part 0 is Raft's message, and the others are the parts of a store stream.
///
/// Each part is one POST, and the next follows only after a 204. A part may arrive twice, so the sender simply repeats one whose connection
/// has failed. The reply to the last part comes when the store is verified and durable. Any other status ends the transfer.
enum TransferRequest {
  static let path: String = "/raft/snapshot/part"
  /// The same for all parts of one transfer.
  static let idHeader: String = "x-transfer-id"
  static let numberHeader: String = "x-transfer-part"
  /// The approximate size of the store, so that a receiver without space can refuse it at once.
  static let sizeHeader: String = "x-store-bytes"
  /// The status of that refusal: Insufficient Storage.
  static let noSpace: Int = 507
}

/// A snapshot that is on its way to another member.
protocol OutgoingSnapshot: AnyObject {
  var message: RaftMessage { get }
  /// The link to the receiver is broken, and most likely this connection too.
  func linkWasLost()
  /// Ends it without a report.
  func stop()
}

/// Sends a snapshot to a member of protocol level 4 or later: see `TransferRequest`.
final class TransferSender: OutgoingSnapshot {
  let message: RaftMessage
  private unowned let network: PeerNetwork
  private let id: String
  private let patience: TimeSpan
  private var done: ((String?) -> Void)?
  private var parts: BackgroundSequence<Bytes>?
  /// The part that is not acknowledged yet.
  private var part: Bytes?
  private var number: Int = 0
  private var fetch: PeerFetch?
  private var pause: Timer?
  /// When the attempts to send this part began to fail, and how many of them were not answered in time.
  private var failure: (since: Instant, timeouts: Int)?
  private var syncTimes: TimeCounts

  /// - Parameters:
  ///   - patience: how long the reply to a part may take, besides the time to save its bytes.
  ///   - done: called with nil when the receiver has everything, else with the reason. Never called from inside `init`.
  init(
    _ message: RaftMessage, _ view: any FrozenView, _ network: PeerNetwork, patience: TimeSpan,
    done: @escaping (String?) -> Void
  ) {
    (self.message, self.network, self.patience, self.done) = (message, network, patience, done)
    id = "\(MemberID(message.from).hex)-\(message.snapshot.metadata.index)-\(network.loop.wallNanoseconds)"
    syncTimes = network.member.metrics.syncTimes
    let writer: StoreStreamWriter = StoreStreamWriter(view, sentWith: message.snapshot)
    parts = BackgroundSequence(network.member.completions, writer.nextPart) { [unowned self] in sendNextPart() }
    network.transport.log(
      .info,
      "start to send database snapshot [index: \(message.snapshot.metadata.index), size: \(storeBytes) bytes] "
        + "to member \(receiver.hex)...")
    part = message.encoded()
    after(.zero) { $0.post() }
  }

  private var receiver: MemberID { MemberID(message.to) }
  private var storeBytes: Int64 { network.member.stateMachine.sizeBytes }

  func stop() {
    fetch?.cancel()
    (done, parts, part, fetch, pause) = (nil, nil, nil, nil, nil)
  }

  func linkWasLost() {
    guard let current: PeerFetch = fetch.take() else { return }
    current.cancel()
    failed(PeerFetchFailure(text: "the link was lost"), isTimeout: false)
  }

  private func end(_ problem: String?) {
    let report: ((String?) -> Void)? = done
    stop()
    report?(problem)
  }

  private func after(_ time: TimeSpan, _ work: @escaping (TransferSender) -> Void) {
    pause = Timer(network.loop, after: time) { [weak self] in self.map(work) }
  }

  // MARK: Parts

  private func sendNextPart() {
    guard part == nil, pause?.isRunning != true, let parts else { return }
    do throws(BoltError) {
      guard case .element(let next) = try parts.next() else { return }
      (part, number) = (next, number + 1)
      post()
    } catch { end("the store cannot be read: \(error)") }
  }

  private func post() {
    guard let part else { return }
    guard network.replica.isLeader, network.replica.node.term == message.term else {
      return end("this member is no longer the leader")
    }
    guard let url: EndpointURL = network.transport.peers[receiver]?.url else {
      return end("the member was removed")
    }
    var headers: HeaderList = network.transport.linkHeaders
    headers.add("content-type", "application/octet-stream")
    headers.add(TransferRequest.idHeader, id)
    headers.add(TransferRequest.numberHeader, String(number))
    headers.add(TransferRequest.sizeHeader, String(storeBytes))
    let saving: TimeSpan = .milliseconds(Int64(part.count / (Limits.Peer.snapshotBytesPerSecond / 1_000)))
    let backoff = Backoff(from: patience + saving, doublings: Limits.Peer.snapshotDoublings)
    let timeout: TimeSpan = backoff.delay(after: failure?.timeouts ?? 0) + network.transport.dialer.dialTimeout
    let began: Instant = network.loop.now
    network.transport.sent(part.count, to: receiver)
    fetch = PeerFetch(
      network.transport.dialer, url,
      Request("POST", TransferRequest.path, at: url, headers: headers, body: .bytes(part)),
      timeout: timeout, isRepeatable: true
    ) { [weak self] result in
      guard let self else { return }
      fetch = nil
      switch result {
      case .success(let reply): received(reply)
      case .failure(let problem): failed(problem, isTimeout: network.loop.now - began >= timeout)
      }
    }
  }

  private func received(_ reply: PeerFetch.Reply) {
    // The peer URL may lead to another release than the one that last reported its level.
    if reply.status == 404 { network.transport.peers[receiver]?.needsImage = true }
    guard reply.status == 204 else {
      let text: String = String(String(utf8: reply.body).split(separator: "\n").first ?? "")
      let reason: String = "unexpected http status \(reply.status): \(text)"
      guard reply.status == TransferRequest.noSpace else { return end(reason) }
      network.transport.peers[receiver]?.shortage = (text, network.loop.now)
      // Raft would try again with its next heartbeat.
      (parts, part) = (nil, nil)
      return after(Limits.Snapshot.noSpacePause) { $0.end(reason) }
    }
    if failure.take() != nil {
      network.transport.log(.info, "resumed the database snapshot to member \(receiver.hex) at part \(number)")
    }
    if let sent: Bytes = part.take(), number > 0, StoreStreamWriter.isLast(sent) {
      // Not earlier: the receiver accepts the first parts of each attempt while it is still checking its space.
      network.transport.peers[receiver]?.shortage = nil
      return end(nil)
    }
    after(yieldTime) { $0.sendNextPart() }
  }

  /// The transfer competes with the WAL for the disk, so it pauses when the WAL's fsyncs, and with them all writes, are getting slow.
  private var yieldTime: TimeSpan {
    let current: TimeCounts = network.member.metrics.syncTimes
    let slowest: TimeSpan = current.percentile(1, since: exchange(&syncTimes, with: current))
    return slowest > Limits.Snapshot.tolerableSyncTime ? min(slowest, Limits.Snapshot.longestPause) : .zero
  }

  /// Until the receiver has accepted the message, there is nothing to resume.
  private func failed(_ problem: PeerFetchFailure, isTimeout: Bool) {
    let now: Instant = network.loop.now
    let (since, timeouts): (Instant, Int) = failure ?? (now, 0)
    guard number > 0, now - since < Limits.Snapshot.resumeTime else {
      return end(isTimeout ? SnapshotSender.silent : problem.text)
    }
    if failure == nil {
      network.transport.log(
        .warning,
        "the database snapshot to member \(receiver.hex) was interrupted at part \(number) (\(problem)), and will resume there"
      )
    }
    failure = (since, timeouts + (isTimeout ? 1 : 0))
    after(Limits.Snapshot.resumeInterval) { $0.post() }
  }
}
