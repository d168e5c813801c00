import EtcdBase
import EtcdDiagnosis
import EtcdEvent
import EtcdHTTP
import EtcdMonitoring
import EtcdRecovery
import EtcdReplica
import EtcdTransfer
import EtcdTransport
import EtcdWire

/// Another member: the streams to and from it.
/// As etcd 3.4: etcdserver/api/rafthttp/{peer,peer_status,urlpick}.go.
final class Peer {
  let id: MemberID
  unowned let transport: PeerTransport
  private(set) var urls: [EndpointURL]
  private var picked = 0
  private(set) var readers: [PeerStreamKind: PeerStreamReader] = [:]
  private var writers: [PeerStreamKind: PeerStreamWriter] = [:]
  private lazy var pipeline: PeerPipeline = PeerPipeline(transport, to: id, url: { [unowned self] in url }) {
    [unowned self] reason in
    hasPostFailed = true
    lost(reason)
  }
  /// Since the peer last opened a stream.
  private var hasPostFailed: Bool = false
  private(set) lazy var probe: PeerProbe = PeerProbe(self)
  /// When this member's streams to it became active; nil while none is open.
  private(set) var activeSince: Instant?
  /// When one of those streams last carried a message or a heartbeat.
  var heardAt: Instant = Instant(nanoseconds: 0)
  /// When the last stream was lost, in nanoseconds since 1970; nil if there was none yet.
  private var lostAt: Int64?
  private var lastFailure = ""
  /// Why the member runs and still opens no stream; nil if that is not known.
  private(set) var obstacle: String?
  /// Reasons why no stream could be opened, as logged since the link was last active.
  private var loggedFailures: [String] = []
  /// Consecutive attempts to open a stream that were refused.
  private var refusals = 0
  var transferRetries: RetrySchedule = RetrySchedule()
  /// It has refused a direct state transfer as unknown, so the next snapshot goes as a bbolt image.
  var needsImage: Bool = false
  /// The requests of the latest lease queries on the stream.
  private var leaseQueries: [Bytes] = []

  init(_ id: MemberID, urls: [EndpointURL], _ transport: PeerTransport) {
    self.id = id
    self.urls = urls
    self.transport = transport
    for kind in PeerStreamKind.allCases { readers[kind] = PeerStreamReader(self, kind) }
  }

  func start() {
    for reader in readers.values { reader.start() }
    probe.start()
  }

  func stop() {
    for reader in readers.values { reader.stop() }
    closeWriters()
    pipeline.stop()
    probe.stop()
  }

  var isActive: Bool { activeSince != nil }
  var hasStream: Bool { isActive || !writers.isEmpty }
  /// Otherwise each message to it needs a POST request.
  var sendsOnStream: Bool { writers[.message] != nil }
  var link: QuorumOutage.Link {
    isActive ? .connected : obstacle.map { .refused($0) } ?? lostAt.map { .lost(at: $0) } ?? .notReached
  }

  /// For this member's status; nil while it receives nothing from the peer.
  var openLink: PeerLink? {
    guard isActive else { return nil }
    var link = PeerLink(to: id)
    (link.age, link.isOneSided) = (transport.dialer.loop.now - heardAt, writers.isEmpty)
    return link
  }

  // MARK: Addresses

  /// The URL in use; after a failure the next one.
  var url: EndpointURL { urls[picked % urls.count] }

  /// Sets the addresses. Returns false if they are unchanged.
  func update(_ urls: [EndpointURL]) -> Bool {
    guard urls != self.urls, !urls.isEmpty else { return false }
    self.urls = urls
    picked = 0
    for reader in readers.values {
      reader.stop()
      reader.retrySoon()
      reader.start()
    }
    return true
  }

  // MARK: Streams

  /// Adds a stream that the other member opened. It replaces an earlier one of the same kind.
  func attach(_ exchange: Exchange, _ kind: PeerStreamKind) {
    writers[kind]?.close()
    writers[kind] = PeerStreamWriter(kind, exchange)
    hasPostFailed = false
    logStream(.info, "established", "stream \(kind.name) writer")
    // The peer has passed this member's checks, so it may have been repaired.
    retrySoon()
  }

  /// Closes all streams. The readers try again, and so notice when the reason is gone.
  func disconnect(_ reason: String) {
    closeWriters()
    for reader in readers.values where reader.isOpen { reader.fail(reason) }
  }

  func closeWriters() { for writer in exchange(&writers, with: [:]).values { writer.close() } }

  func detach(_ exchange: Exchange) {
    for (kind, writer) in writers where writer.serves(exchange) {
      writers[kind] = nil
      // Messages that were not sent yet are lost.
      transport.metrics[id, default: PeerMetrics()].sendFailures += 1
      logStream(.warning, "lost", "stream \(kind.name) writer")
      reportIfGone()
    }
  }

  func streamOpened(_ kind: PeerStreamKind) {
    logStream(.info, "established", "stream \(kind.name) reader")
    lastFailure = ""
    loggedFailures = []
    obstacle = nil
    refusals = 0
    retrySoon()
    guard activeSince == nil else { return }
    (activeSince, heardAt) = (transport.dialer.loop.now, transport.dialer.loop.now)
    probe.linkOpened()
    transferRetries.reconnected(now: heardAt)
    transport.expectNewStatuses()
    transport.log(
      .info, "peer \(id.hex) became active",
      zap: ZapLine(.info, "peer became active", LogField("peer-id", id.hex)))
    transport.input.peerBecameActive(activeCount: transport.activeCount)
  }

  /// Logs that a stream was established or lost.
  /// As etcd 3.4: rafthttp/stream.go.
  private func logStream(_ level: LogLevel, _ event: String, _ stream: String) {
    let article = event == "lost" ? "the" : "a"
    transport.log(
      level, "\(event) \(article) TCP streaming connection with peer \(id.hex) (\(stream))",
      matched: ZapLine(
        level, "\(event) TCP streaming connection with remote peer", LogField("stream-type", stream),
        LogField("local-member-id", transport.identity.id.hex), LogField("remote-peer-id", id.hex)))
  }

  /// The peer runs, and has rejected each stream repeatedly.
  var isRejecting: Bool { readers.values.allSatisfy { $0.backoff.attempts > 1 } }
  /// The peer's latest reply came from a release that is too old.
  var isUnsupported: Bool { obstacle == LinkObstacle.unsupportedReleaseText }
  var hasAllStreams: Bool { writers.count == readers.count && readers.values.allSatisfy(\.isOpen) }

  private func retrySoon() { for reader in readers.values { reader.retrySoon() } }

  /// This member's TLS files have changed. If only the peer's streams were rejected, a new stream makes the peer retry them.
  func tlsFilesChanged() {
    retrySoon()
    guard writers.count < readers.count, let reader = readers[.append], reader.isOpen else { return }
    reader.stop()
    reader.start()
  }

  /// An open stream ended.
  func streamLost(_ kind: PeerStreamKind) { logStream(.warning, "lost", "stream \(kind.name) reader") }

  func streamFailed(_ kind: PeerStreamKind, _ reason: String, isRefused: Bool, isRejected: Bool) {
    picked += 1
    // A peer that refuses a certificate may close the connection before its alert is read.
    if LinkObstacle(reason: reason) != nil { obstacle = reason } else if !isRejected { obstacle = nil }
    refusals = isRefused ? refusals + 1 : 0
    let isAllLost = !readers.values.contains(where: \.isOpen)
    guard isAllLost else { return }
    becomeInactive(reason)
    reportIfGone()
  }

  /// The process is gone if both streams were refused at each address, and the streams that it opened are closed too. While those are
  /// open, only its port is unreachable, as during the restart of a sidecar, and it still sends its messages by POST.
  private func reportIfGone() {
    if refusals >= 2 * urls.count, !hasStream { transport.input.peerIsGone(id) }
  }

  private func becomeInactive(_ reason: String) {
    if activeSince != nil {
      activeSince = nil
      // After a silent loss, the kernel would keep the peer's own streams open for many minutes, and they would count as a link. A peer
      // that can still reach this member opens them again at once.
      if transport.dialer.loop.now - heardAt > Limits.Peer.heartbeatInterval * 2 { closeWriters() }
      lostAt = transport.dialer.loop.wallNanoseconds
      transport.log(
        .error, "peer \(id.hex) became inactive (message send to peer failed): \(reason)",
        zap: ZapLine(
          .warning, "peer became inactive (message send to peer failed)", LogField("peer-id", id.hex),
          LogField("error", reason)))
      transport.metrics[id, default: PeerMetrics()].disconnects += 1
      // Their connections are most likely broken too, and their time limits may be long.
      for push in transport.pushes where push.receiver == id { push.linkWasLost() }
    } else if !loggedFailures.contains(reason), loggedFailures.count < Limits.Peer.loggedFailures {
      // Log each reason once: attempts come ten times a second.
      loggedFailures.append(reason)
      transport.log(.warning, "failed to dial \(id.hex) on \(url.text): \(reason)")
    }
    lastFailure = reason
  }

  // MARK: Messages

  /// Sends a message on its stream, or by POST while there is no stream. A message that cannot be sent is dropped, and Raft
  /// gets a report.
  func send(_ message: RaftMessage) {
    let disputes = transport.input.replica.history.disputes
    if !disputes.isEmpty, disputes[id] != nil { return lost(LinkObstacle.otherHistoryText) }
    if let writer = writer(for: message) {
      if !writer.send(message, transport, to: id) { overflowed() }
      if message.type == .readIndex, message.context != nil { postIfRepeated(leaseQuery: message) }
    } else if isRejecting || isUnsupported {
      // No POST: it would be rejected like the streams, ten times a second, or accepted by a release that must not take part.
      lost(lastFailure)
    } else if !pipeline.send(message) {
      overflowed()
    }
  }

  /// On a saturated link, entries would delay the heartbeats behind them until the follower gives up its leader. So unlike in Go etcd,
  /// they use the stream of the heartbeats only as a last resort.
  func writer(for message: RaftMessage) -> PeerStreamWriter? {
    guard message.type == .app else { return writers[.message] }
    if let writer = writers[.append] { return writer }
    return hasPostFailed || isRejecting ? writers[.message] : nil
  }

  /// On a narrow link, forwarded proposals can queue on the stream for longer than a TTL. A POST has a connection of its own.
  private func postIfRepeated(leaseQuery message: RaftMessage) {
    guard let request: Bytes = message.entries.first?.data else { return }
    if !leaseQueries.contains(request) {
      leaseQueries = leaseQueries.suffix(Limits.Peer.notedLeaseQueries - 1) + [request]
    } else if !pipeline.isBusy {
      _ = pipeline.send(message)
    }
  }

  private func overflowed() {
    transport.warnings.droppedMessage(to: id, isActive: isActive)
    lost("the link does not drain")
  }

  func heartbeat() { for writer in writers.values { writer.heartbeat() } }

  private func lost(_ reason: String) {
    transport.metrics[id, default: PeerMetrics()].sendFailures += 1
    if reason != lastFailure { transport.log(.debug, "dropped a message to \(id.hex): \(reason)") }
    lastFailure = reason
    transport.input.peerUnreachable(id)
  }
}

extension PeerStreamKind {
  /// The name in the log.
  var name: String { self == .append ? "MsgApp v2" : "Message" }
}
