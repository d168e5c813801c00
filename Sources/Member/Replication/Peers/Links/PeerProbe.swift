import EtcdBase
import EtcdDiagnosis
import EtcdEvent
import EtcdHTTP
import EtcdMonitoring
import EtcdReplica
import EtcdStateMachine
import EtcdTelemetry
import EtcdTransport

/// Asks another member for its status every few seconds, which also measures the round trip and the clock difference. Go etcd has
/// no status, and reports only its time.
///
/// As etcd 3.4: etcdserver/api/rafthttp/probing_status.go and xiang90/probing, prober.go. Go probes over two connections,
/// because its streams and its POST requests dial differently. Here they dial alike.
final class PeerProbe {
  private unowned let peer: Peer
  /// The result of the last probe; nil before the first one.
  private var last: (result: Result<MemberStatus?, PeerFetchFailure>, at: Instant)?
  private(set) var times: LinkTimes = LinkTimes()
  private var interval: Backoff = Backoff(from: Limits.Peer.probeInterval, upTo: Limits.Peer.probeInterval)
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
    probeTimer = Timer(transport.dialer.loop, after: interval.next()) { [unowned self] in probe() }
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

  /// A new link may lead to a new process.
  func linkOpened() {
    if last != nil { last?.result = .success(nil) }
  }

  /// Probes more often for a few seconds, because the peer's status is likely to change.
  func hurry() {
    interval = Backoff(from: Limits.Diagnosis.firstStatusDelay, upTo: Limits.Peer.probeInterval)
    probeTimer?.once(after: interval.next())
  }

  /// Nil unless the last probe has returned one.
  var status: MemberStatus? { try? last?.result.get() }

  func complete(_ report: inout MemberReport) {
    guard let last else { return }
    (report.status, report.age) = (try? last.result.get(), transport.dialer.loop.now - last.at)
    // Replication also works if only the peer can open connections, although the probes then fail.
    report.isUnreachable = failure != nil && !peer.hasStream
  }

  private var failure: String? { if case .failure(let failure) = last?.result { failure.text } else { nil } }

  private func probe() {
    probeTimer?.once(after: interval.next())
    guard fetch == nil else { return }
    // The streams find out when the handshake succeeds again.
    if peer.isRejecting, case .failure(let failure) = last?.result, failure.rejection != nil {
      last?.at = transport.dialer.loop.now
      return
    }
    let url = peer.urls[picked % peer.urls.count]
    let path = transport.input.replica.releases.runsSwift(peer.id) ? MemberStatus.path : "/raft/probing"
    let loop = transport.dialer.loop
    let began = loop.clock
    fetch = PeerFetch(transport.dialer, url, Request("GET", path, at: url), reusesConnection: true) {
      [unowned self] result in
      fetch = nil
      last = (result.flatMap { read($0, from: url.text + path, took: loop.clock - began) }, loop.now)
      if failure != nil { picked += 1 }
    }
  }

  private func read(_ reply: PeerFetch.Reply, from url: String, took: TimeSpan) -> Result<
    MemberStatus?, PeerFetchFailure
  > {
    guard reply.status == 200 else {
      return .failure(PeerFetchFailure(text: "got unexpected HTTP status code \(reply.status) from \(url)"))
    }
    let json = try? JSONValue(parsing: reply.body)
    let status = json.flatMap { MemberStatus(json: $0) }.flatMap {
      $0.id == peer.id || $0.isOutsideCluster ? $0 : nil
    }
    guard status != nil || json?["OK"]?.bool == true else {
      return .failure(PeerFetchFailure(text: "\(url) did not answer OK"))
    }
    let clock = status?.clock?.nanoseconds ?? json?["Now"]?.string.flatMap { Timestamp($0)?.nanoseconds }
    times.replied(after: took, theirs: clock, ours: transport.dialer.loop.wallNanoseconds)
    return .success(status)
  }

  /// Logs problems that the probes found, and records the round trip.
  private func report() {
    let log = transport.log
    let id = peer.id.hex
    let now = transport.dialer.loop.now
    // A member of another cluster answers probes too.
    let problem: String? = peer.obstacle ?? (last == nil ? "no answer yet" : failure)
    if failurePace.isDue(problem != nil, now: now) {
      log(.warning, "health check for peer \(id) could not connect: \(problem ?? "")")
    }
    if clockPace.isDue(times.clockDifference > Limits.Peer.clockDifference, now: now) {
      let words = (times.clockDifference, Limits.Peer.clockDifference)
      log(
        .warning,
        "the clock difference against peer \(id) is too high [\(GoDuration.text(words.0)) > \(GoDuration.text(words.1))]"
      )
      log(
        matched: ZapLine(
          .warning, "prober found high clock drift", LogField("remote-peer-id", peer.id.hex),
          LogField("clock-drift", times.clockDifference)))
    }
    if let trip = times.roundTrip {
      transport.metrics[peer.id, default: PeerMetrics()].roundTrip.observe(trip)
    }
    reportTimer?.once(
      after: problem == nil ? Limits.Peer.probeReportInterval : Limits.Peer.failedProbeReportInterval)
  }
}
