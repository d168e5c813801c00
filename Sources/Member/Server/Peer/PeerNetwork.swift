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
final class PeerNetwork: LeaderClient {
  /// The peer port is open before the member is ready for clients.
  let server: HTTPServer
  private(set) var context: ServerContext!
  /// Nil until `start`.
  private(set) var transport: PeerTransport!
  var heartbeats: HeartbeatMonitor
  let releases: ClusterReleases
  /// Appends between this member and the others, for `/v2/stats`.
  let appendStats: AppendStats
  var snapshotSenders: [SnapshotSender] = []
  /// Only one snapshot at a time is received.
  var isReceivingSnapshot = false
  /// Requests that clients of this member wait for.
  private var leaderRequests: [PeerFetch] = []
  private unowned let status: any ReplicaStatus
  private let requestTimeout: TimeSpan
  private let settings: Settings
  private let loop: EventLoop
  private let log: Log

  init(
    status: any ReplicaStatus, releases: ClusterReleases, requestTimeout: TimeSpan, settings: Settings,
    loop: EventLoop, log: Log
  ) {
    self.releases = releases
    self.status = status
    self.requestTimeout = requestTimeout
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
    transport.stop()
    for sender in snapshotSenders { sender.stop() }
    snapshotSenders = []
  }

  /// Throws if there is no link to a leader, or too many requests wait.
  func callLeader(
    _ method: String, _ path: String, contentType: String, body: Bytes, token: String?, isRepeatable: Bool,
    _ done: @escaping (Result<PeerFetch.Reply, RPCStatus>) -> Void
  ) throws(RPCStatus) {
    guard let peer = transport.peers[MemberID(status.leaderID)] else { throw .noLeader }
    guard leaderRequests.count < Limits.Peer.forwardedRequests else { throw .tooManyRequests }
    let url = peer.url
    var headers = transport.identity.headers
    if !body.isEmpty { headers.add("content-type", contentType) }
    if let token { headers.add("authorization", token) }
    let request = Request(
      method, path, authority: url.authority, scheme: url.scheme.rawValue, headers: headers,
      body: body.isEmpty ? .none : .bytes(body))
    var fetch: PeerFetch?
    fetch = PeerFetch(transport.dialer, url, request, timeout: requestTimeout, isRepeatable: isRepeatable) {
      [unowned self] result in
      leaderRequests.removeAll { $0 === fetch }
      fetch = nil
      switch result {
      case .success(let reply): done(.success(reply))
      case .failure(let failure):
        log.named("etcdserver")(.warning, "the leader did not answer \(path): \(failure)")
        done(.failure(.timeoutConnectionLost))
      }
    }
    if let fetch { leaderRequests.append(fetch) }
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
