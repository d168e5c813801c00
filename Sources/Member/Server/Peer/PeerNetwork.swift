import Base
import Config
import Event
import HTTP
import Raft
import StateMachine
import TLS
import Telemetry
import Transport
import Wire

/// The traffic with the other members: the listener of the peer port, the links, snapshots and requests to the leader.
final class PeerNetwork {
  /// The peer port is open before the member is ready for clients.
  let server: HTTPServer
  private(set) var context: ServerContext!
  /// Nil until `start`.
  private(set) var transport: PeerTransport!
  var heartbeats: HeartbeatMonitor
  let releases: ClusterReleases
  private(set) lazy var leader: LeaderCalls = LeaderCalls(self, status: status, loop: loop, log: log)
  /// Appends between this member and the others, for `/v2/stats`.
  let appendStats: AppendStats
  var snapshotSenders: [SnapshotSender] = []
  /// Only one snapshot at a time is received.
  var snapshotReceiver: SnapshotReceiver?
  private unowned let status: any ReplicaStatus
  private let settings: Settings
  private let loop: EventLoop
  private let log: Log

  init(
    status: any ReplicaStatus, releases: ClusterReleases, settings: Settings,
    loop: EventLoop, log: Log
  ) {
    self.releases = releases
    self.status = status
    self.settings = settings
    self.loop = loop
    self.log = log
    heartbeats = HeartbeatMonitor(interval: settings.heartbeatInterval)
    appendStats = AppendStats(wall: loop.wallNanoseconds, clock: loop.clock)
    server = HTTPServer(
      loop, log: log.named("embed"), checksClientAddress: !settings.peerTLS.skipsNameCheck, isPeerPort: true)
    server.reusesPort = settings.reusesPort
    server.stalledOutputTime = settings.peerWriteTimeout
  }

  func serve(_ handler: any ExchangeHandler) {
    // Output to members has a bound of its own (`Limits.Peer`); clients' memory use must not end the links.
    context = ServerContext(handler, settings, budget: server.bytes)
    context.setDate(unixSeconds: loop.wallNanoseconds / 1_000_000_000)
  }

  func listen(_ tls: TLSContext?) throws(ListenError) {
    for url in settings.listenPeerURLs { try server.listen(url, context: context, tls: tls, isReserved: true) }
  }

  /// Creates the links' transport; `PeerTransport.set` opens the links.
  func start(_ identity: PeerIdentity, tls: TLSContext?, owner: any PeerTransportOwner) {
    let dialer = PeerCall.Dialer(
      loop: loop, resolver: Resolver(loop), tls: tls, dialTimeout: settings.peerDialTimeout,
      source: settings.peerSource.flatMap { SocketAddress(literal: $0, port: 0) })
    transport = PeerTransport(
      identity, dialer, readTimeout: settings.peerReadTimeout, log: log.named("rafthttp"))
    transport.owner = owner
  }

  func stop() {
    leader.abandon()
    transport.stop()
    for sender in snapshotSenders { sender.stop() }
    snapshotSenders = []
  }
}

extension MemberRecord {
  /// The peer URLs that can be read.
  var peerEndpoints: [EndpointURL] {
    peerURLs.compactMap { text in
      do throws(EndpointURL.Failure) { return try EndpointURL(parsing: text) } catch { return nil }
    }
  }
}
