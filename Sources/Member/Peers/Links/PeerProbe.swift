import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdMonitoring
import EtcdTelemetry
import EtcdTransport
import EtcdV2Tree

/// Probes another member every few seconds: is the link healthy, how long is a round trip, do the clocks agree?
/// As etcd 3.4: etcdserver/api/rafthttp/probing_status.go and xiang90/probing, prober.go. Go probes over two connections,
/// because its streams and its POST requests dial differently. Here they dial alike.
final class PeerProbe {
  private unowned let peer: Peer
  private(set) var health = LinkHealth()
  private var picked = 0
  private var fetch: PeerFetch?
  private var probeTimer: Timer?
  private var reportTimer: Timer?
  /// For the lines about a failing link and about clocks that differ. Etcd 3.4 repeats them every five seconds.
  private var failurePace = NoticePace()
  private var clockPace = NoticePace()

  init(_ peer: Peer) { self.peer = peer }

  private var transport: PeerTransport { peer.transport }

  func start() {
    probeTimer = Timer(transport.dialer.loop, every: Limits.Peer.probeInterval) { [unowned self] in probe() }
    // The first report comes early, to show problems that exist from the start.
    reportTimer = Timer(transport.dialer.loop, after: Limits.Peer.failedProbeReportInterval) { [unowned self] in
      report()
    }
  }

  func stop() {
    probeTimer = nil
    reportTimer = nil
    fetch?.cancel()
    fetch = nil
  }

  private func probe() {
    guard fetch == nil else { return }
    let url = peer.urls[picked % peer.urls.count]
    let request = Request("GET", "/raft/probing", at: url)
    let loop = transport.dialer.loop
    let began = loop.clock
    fetch = PeerFetch(transport.dialer, url, request, isRepeatable: true) { [unowned self] result in
      fetch = nil
      handle(result, url, took: loop.clock - began)
    }
  }

  private func handle(_ result: Result<PeerFetch.Reply, PeerFetchFailure>, _ url: EndpointURL, took: TimeSpan) {
    switch result {
    case .failure(let failure): health.failed(failure.text)
    case .success(let reply):
      guard reply.status == 200 else {
        health.failed("got unexpected HTTP status code \(reply.status) from \(url.text)/raft/probing")
        break
      }
      guard let json = try? JSONValue(parsing: reply.body), json["OK"]?.bool == true else {
        health.failed("\(url.text)/raft/probing did not answer OK")
        break
      }
      let now = json["Now"]?.string.flatMap { V2Time.nanoseconds($0) }
      return health.replied(after: took, theirs: now, ours: transport.dialer.loop.wallNanoseconds)
    }
    picked += 1
  }

  /// Logs problems that the probes found, and records the round trip.
  private func report() {
    let log = transport.log
    let id = peer.id.hex
    let now = transport.dialer.loop.now
    // A member of another cluster answers probes too.
    if failurePace.isDue(!health.isHealthy || peer.obstacle != nil, now: now) {
      log(.warning, "health check for peer \(id) could not connect: \(peer.obstacle ?? health.failure)")
    }
    if clockPace.isDue(health.clockDifference > Limits.Peer.clockDifference, now: now) {
      let words = (health.clockDifference, Limits.Peer.clockDifference)
      log(
        .warning,
        "the clock difference against peer \(id) is too high [\(GoDuration.text(words.0)) > \(GoDuration.text(words.1))]"
      )
      log(
        matched: ZapLine(
          .warning, "prober found high clock drift", LogField("remote-peer-id", peer.id.hex),
          LogField("clock-drift", health.clockDifference)))
    }
    if let trip = health.roundTrip {
      transport.metrics[peer.id, default: PeerMetrics()].roundTrip.observe(trip)
    }
    reportTimer?.once(
      after: health.isHealthy ? Limits.Peer.probeReportInterval : Limits.Peer.failedProbeReportInterval)
  }
}
