import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdMonitoring
import EtcdReplica
import EtcdTLS
import EtcdTransfer
import EtcdTransport
import EtcdWire

/// All links to other members. As etcd 3.4: etcdserver/api/rafthttp/transport.go.
package final class PeerTransport {
  package let identity: PeerIdentity
  package let dialer: PeerCall.Dialer
  /// A stream without input for this long is dropped.
  let readTimeout: TimeSpan
  let log: Log
  let input: PeerInput
  package private(set) lazy var histories: HistoryExchange = HistoryExchange(self, input.replica)
  private(set) var peers: [MemberID: Peer] = [:]
  /// Senders that this member does not know: new members whose addition is not applied here yet. They only get replies, by
  /// POST.
  private var remotes: [MemberID: (pipeline: PeerPipeline, urls: [EndpointURL], heardAt: Instant)] = [:]
  var warnings: LinkWarnings
  private var heartbeat: Timer?
  /// Set for a short time after the peer port has closed.
  private var unprovenStreamsDue: Instant?
  private var tlsFiles: TLSFileWatch
  var pushes: [StorePush] = []
  /// The requests of `fetch` that wait for their reply. Their callers bound them.
  var fetches: [UInt64: PeerFetch] = [:]
  var lastFetch: UInt64 = 0

  /// Counters by member.
  var metrics: [MemberID: PeerMetrics] = [:]
  /// Unreadable messages and snapshots from unknown senders.
  package private(set) var unknownSenderFailures: UInt64 = 0
  package private(set) var unknownSenderSnapshotFailures: UInt64 = 0

  init(
    _ identity: PeerIdentity, _ dialer: PeerCall.Dialer, _ input: PeerInput, tlsFiles: TLSFileWatch,
    readTimeout: TimeSpan, log: Log
  ) {
    self.identity = identity
    self.dialer = dialer
    self.input = input
    self.readTimeout = readTimeout
    self.log = log
    self.tlsFiles = tlsFiles
    warnings = LinkWarnings(identity, dialer.loop, log: log)
    heartbeat = Timer(dialer.loop, every: Limits.Peer.heartbeatInterval) { [unowned self] in
      for peer in peers.values { peer.heartbeat() }
      dropUnprovenStreams()
      guard !peers.values.allSatisfy(\.hasAllStreams), self.tlsFiles.takeChange() else { return }
      for peer in peers.values { peer.tlsFilesChanged() }
    }
  }

  /// Of a request for a stream, or with a message or a snapshot.
  var linkHeaders: HeaderList { histories.adding(to: identity.headers) }

  // MARK: Members

  func add(_ id: MemberID, urls: [EndpointURL]) {
    guard id != identity.id, !urls.isEmpty else { return }
    remotes.removeValue(forKey: id)?.pipeline.stop()
    if let peer = peers[id] {
      if peer.update(urls) { logPeer("updated", id, field: "updated-remote-peer-id") }
      return
    }
    let peer = Peer(id, urls: urls, self)
    peers[id] = peer
    peer.start()
    logPeer("started", id)
    logPeer("added", id)
  }

  func remove(_ id: MemberID) {
    guard let peer = peers.removeValue(forKey: id) else { return }
    peer.stop()
    metrics[id] = nil
    logPeer("stopped", id)
    logPeer("removed", id, field: "removed-remote-peer-id")
  }

  private func logPeer(_ event: String, _ id: MemberID, field: String = "remote-peer-id") {
    log(.info, "\(event) peer \(id.hex)", zap: ZapLine(.info, "\(event) remote peer", LogField(field, id.hex)))
  }

  /// Adds and removes links so that they match `members`.
  func set(_ members: [(id: MemberID, urls: [EndpointURL])]) {
    let wanted = Set(members.map(\.id))
    for id in peers.keys where !wanted.contains(id) { remove(id) }
    for member in members { add(member.id, urls: member.urls) }
  }

  /// Notes the release that a member names in a request or a reply. Call it before its messages are handled.
  func noteRelease(of id: MemberID, _ headers: HeaderList) {
    if peers[id] != nil, let release = PeerIdentity.release(headers) { input.peerTold(release, id) }
  }

  /// Notes the URLs of an unknown sender, for replies to it.
  func addRemote(_ id: MemberID, urls: [EndpointURL]) {
    guard id != identity.id, peers[id] == nil, !urls.isEmpty else { return }
    remotes[id]?.heardAt = dialer.loop.now
    guard remotes[id]?.urls != urls else { return }
    remotes.removeValue(forKey: id)?.pipeline.stop()
    if remotes.count >= Limits.Peer.unknownSenders,
      let oldest = remotes.min(by: { $0.value.heardAt < $1.value.heardAt })?.key
    {
      remotes.removeValue(forKey: oldest)?.pipeline.stop()
      metrics[oldest] = nil
    }
    let pipeline = PeerPipeline(self, to: id, url: { urls[0] }) { [unowned self] _ in
      metrics[id, default: PeerMetrics()].sendFailures += 1
    }
    remotes[id] = (pipeline, urls, dialer.loop.now)
  }

  func stop() {
    heartbeat = nil
    for peer in peers.values {
      peer.stop()
      logPeer("stopped", peer.id)
    }
    for remote in remotes.values { remote.pipeline.stop() }
    pushes = []
    dialer.idle.close()
    peers = [:]
    remotes = [:]
  }

  /// Opens or closes the peer port. The port itself ends the connections of callers that have not proved the secret.
  ///
  /// Raft does not repeat a forwarded proposal. So a stream is ended by its sender, after its last message, and the reader then opens it again
  /// with the secret. A reader gives up only a stream that its sender has not ended in time.
  package func setPeerPort(isClosed: Bool) {
    guard let gate = dialer.gate, gate.isClosed != isClosed else { return }
    gate.isClosed = isClosed
    unprovenStreamsDue = isClosed ? dialer.loop.now + Limits.Peer.unprovenStreamTime : nil
    guard isClosed else { return }
    dialer.idle.close()
    for peer in peers.values { peer.closeWriters() }
  }

  private func dropUnprovenStreams() {
    guard let due = unprovenStreamsDue, dialer.loop.now >= due else { return }
    unprovenStreamsDue = nil
    for peer in peers.values {
      for reader in peer.readers.values where reader.isUnproven { reader.fail("the peer port has closed") }
    }
  }

  // MARK: Messages

  func send(_ message: RaftMessage) {
    let id = MemberID(message.to)
    if let peer = peers[id] { return peer.send(message) }
    if let remote = remotes[id] {
      _ = remote.pipeline.send(message)
    } else if id != .none {
      log(.debug, "ignored message \(message.type.rawValue) (sent to unknown peer \(id.hex))")
    }
  }

  // MARK: Health

  /// When a member's connection became active; nil if it is not connected.
  package func activeSince(_ id: MemberID) -> Instant? { peers[id]?.activeSince }

  /// The members from which nothing has arrived for this long.
  package func members(silentFor time: TimeSpan) -> [MemberID] {
    peers.values.filter { dialer.loop.now - $0.heardAt >= time }.map(\.id).sorted()
  }

  /// Whether a stream is open, from this member or to it.
  func hasStream(_ id: MemberID) -> Bool { peers[id]?.hasStream ?? false }

  /// The network's round-trip time to a member. Nil without a stream to it, because further messages would then delay the others.
  func roundTrip(to id: MemberID) -> TimeSpan? {
    peers[id].flatMap { $0.sendsOnStream ? $0.probe.times.samples.shortest : nil }
  }

  /// The addresses of the members that are connected.
  package var activeURLs: [MemberID: EndpointURL] { peers.filter(\.value.isActive).mapValues(\.url) }

  func link(to id: MemberID) -> QuorumOutage.Link { peers[id]?.link ?? .notReached }

  var activeCount: Int { peers.values.count(where: \.isActive) }

  // MARK: Metrics

  /// Ascending by id.
  package var sortedMetrics: [(key: MemberID, value: PeerMetrics)] {
    var all = metrics
    for (id, peer) in peers { all[id, default: PeerMetrics()].isActive = peer.isActive }
    return all.sorted { $0.key < $1.key }
  }

  func sent(_ bytes: Int, to id: MemberID) { metrics[id, default: PeerMetrics()].sentBytes += UInt64(bytes) }

  /// Counts only linked members: a stranger could claim any number of sender ids.
  func received(_ bytes: Int, from id: MemberID) {
    if peers[id] != nil { metrics[id, default: PeerMetrics()].receivedBytes += UInt64(bytes) }
  }

  /// Counts a message that could not be read. Etcd counts them by remote address. A stranger could then fill the memory with a
  /// counter for each port that it calls from.
  func receiveFailed(from id: MemberID?) {
    guard let id, peers[id] != nil else { return unknownSenderFailures += 1 }
    metrics[id, default: PeerMetrics()].receiveFailures += 1
  }

  func snapshotReceiveFailed(from id: MemberID?) {
    guard let id, peers[id] != nil else { return unknownSenderSnapshotFailures += 1 }
    metrics[id, default: PeerMetrics()].snapshotsReceived.failures += 1
  }
}
