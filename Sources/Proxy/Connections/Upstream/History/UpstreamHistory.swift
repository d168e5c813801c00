import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdProxyHistory
import EtcdTelemetry

/// Keeps a proxy with one history. `HistoryChoice` decides; this class admits or closes connections, logs, and saves the choice.
///
/// A refused connection looks like one that could not be made. Its endpoint therefore counts as failed, and each probe checks it again.
package final class UpstreamHistory {
  /// The choice as the further threads of an HTTP proxy need it.
  package struct Decision: Equatable, Sendable {
    package var followed: ClusterIdentity?
    /// Why no member gets requests although some answer.
    package var problem: String?
  }

  package private(set) var decision: Decision = Decision()
  /// How often the proxy has dropped its state because the history changed.
  private var changeCount: UInt64 = 0
  /// Called with each new decision.
  package var onDecision: ((Decision) -> Void)?
  /// Called when everything that the proxy remembers is void, before a request can reach the new history.
  package var onReset: (() -> Void)?
  /// The main thread decides, and tells this one through `adopt`.
  package var isFollower: Bool = false
  /// Called when other connections than before are admitted.
  var onChoice: () -> Void = {}
  /// Another address of the same name responds, and speaks for the endpoint.
  var isOutvoted: (ConnectionPool) -> Bool = { _ in false }
  package internal(set) var choice: HistoryChoice<EndpointURL> = HistoryChoice()
  private let loop: EventLoop
  /// Nil where the proxy has no directory.
  private(set) var saved: SavedState?
  private let log: EndpointLog
  /// Checked, and not yet admitted or refused.
  private var held: [UpstreamConnection] = []
  /// A further thread holds connections until then, because the main thread may be unable to reach the same endpoints.
  private var followerDeadline: Instant = Instant(nanoseconds: 0)
  private var timer: Timer?
  private var saveTimer: Timer?
  /// Connections of other proxies, which have checked this one and rely on the result.
  private var downstream: ObjectTable<WeakConnection> = ObjectTable()
  private struct WeakConnection { weak var connection: ServerConnection? }

  init(_ loop: EventLoop, _ log: EndpointLog) {
    (self.loop, self.log) = (loop, log)
    timer = Timer(loop) { [unowned self] in review() }
  }

  /// Begins with what an earlier process has saved.
  func resume(from saved: SavedState?, doubt: HistoryChoice<EndpointURL>.Doubt?) {
    self.saved = saved
    saveTimer = saved.map { saved in
      Timer(loop, every: Limits.ProxyHistory.saveRetryInterval) { saved.retryFailedWrites() }
    }
    choice = HistoryChoice(remembered: saved?.record.identity, doubt: doubt)
    decision = Decision(followed: saved?.record.identity)
  }

  package func appendMetrics(to text: inout MetricsText) {
    guard !isFollower else { return }
    choice.appendMetrics(to: &text)
    text.begin(
      "etcd_proxy_history_changes_total", .counter,
      "Total number of times that the proxy discarded its state because the cluster's history changed.")
    text.sample(changeCount)
  }

  func close() {
    (timer, held) = (nil, [])
    saveTimer = nil
    saved?.close()
  }

  /// The choice may be saved for the present flags.
  var isSettled: Bool { !choice.isProvisional && (choice.doubt == nil || choice.doubt == .inherited) }

  /// Whether stored data of this cluster may be served before any member has answered.
  package func trustsStoredData(of identity: ClusterIdentity) -> Bool {
    decision.followed.map { !$0.conflicts(with: identity) } ?? (saved?.isInherited != false)
  }

  /// A reload has changed the addresses in the flags.
  func reconfigure(_ source: ClusterSource, _ sites: [EndpointURL]) {
    saved?.begin(source)
    choice.reconfigure(Set(sites), remembered: saved?.record.identity)
  }

  /// See `HistoryChoice.vouchedFor`.
  func vouch(for identities: Set<ClusterIdentity>?) {
    if exchange(&choice.vouchedFor, with: identities) != identities { review() }
  }

  // MARK: Connections to members

  func verdict(on identity: ClusterIdentity) -> HistoryChoice<EndpointURL>.Verdict {
    let verdict = HistoryChoice<EndpointURL>.verdict(
      on: identity, followed: decision.followed, problem: decision.problem)
    let hasWaited: Bool = isFollower && loop.now >= followerDeadline
    return verdict == .wait && hasWaited ? .refuse("the proxy has not chosen a history yet") : verdict
  }

  /// A new connection has its identity. It is admitted or closed, now or when the first choice is made.
  func checked(_ connection: UpstreamConnection) {
    if isFollower, held.isEmpty, decision.followed == nil {
      followerDeadline = loop.now + Limits.ProxyHistory.surveyTime * 2
    }
    held.append(connection)
    if !isOutvoted(connection.pool) { choice.report(connection.identity, at: connection.pool.url) }
    review()
  }

  /// Draws the conclusions from the reports in `choice`.
  func review() {
    guard timer != nil else { return }
    while !isFollower, let change = choice.decide(at: loop.now) { apply(change) }
    if !isFollower {
      if let problem = choice.problem, problem != decision.problem {
        log.refusesRequests(problem)
      }
      publish()
      if let followed = choice.followed, isSettled { saved?.save(followed, isVerified: choice.doubt == nil) }
    }
    if let deadline = isFollower ? (followerDeadline > loop.now ? followerDeadline : nil) : choice.deadline {
      timer?.once(after: max(.milliseconds(1), deadline - loop.now))
    }
    for connection in exchange(&held, with: []) {
      switch verdict(on: connection.identity) {
      case .admit: connection.admit()
      // The choice does not count an endpoint that has left, so nothing would end the wait.
      case .wait where connection.pool.retiredAt != nil: connection.close()
      case .wait: held.append(connection)
      case .refuse(let reason): connection.close(EndpointHealth(.foreign, reason))
      }
    }
  }

  private func apply(_ change: HistoryChoice<EndpointURL>.Change) {
    publish()
    let name: String = choice.followed?.name ?? "no cluster"
    switch change {
    case .chose:
      log.log(.info, "proxy: serving \(name)")
      onChoice()
      disconnectProxies()
    case .learned:
      log.log(.info, "proxy: serving \(name)")
      onChoice()
    case .confirmed: break
    case .moved(let former):
      log.moved(from: former, to: name)
      onChoice()
      let caveat: String =
        choice.isProvisional
        ? ". Only a minority of the endpoints report it, so the proxy returns if more report another" : ""
      reset(because: "it now serves \(name) instead of \(former.name)\(caveat)")
    }
  }

  private func publish() {
    let new: Decision = Decision(followed: choice.followed, problem: choice.problem)
    if exchange(&decision, with: new) != new { onDecision?(new) }
  }

  /// The main thread has decided.
  package func adopt(_ new: Decision) {
    let former: ClusterIdentity? = exchange(&decision, with: new).followed
    defer { review() }
    guard former != new.followed else { return }
    onChoice()
    if new.followed.flatMap({ former?.conflicts(with: $0) }) != false { disconnectProxies() }
  }

  /// Makes the proxy drop everything that it remembers. Also for evidence other than an identity: the cluster contradicts a change that
  /// the proxy has seen.
  package func reset(because reason: String) {
    log.droppedState(because: reason)
    changeCount += 1
    onReset?()
    disconnectProxies()
  }

  // MARK: Proxies in front of this one

  /// Answers the check of another proxy. Returns false for any other request.
  package func answerCheck(_ exchange: Exchange) -> Bool {
    guard exchange.target.elementsEqual(History.path.utf8), exchange.headers.contains(ConnectionCheck.field)
    else {
      return false
    }
    if let connection = exchange.connection, downstream[ObjectIdentifier(connection)]?.connection == nil {
      // Removes closed connections whenever the table has doubled.
      if downstream.count.nonzeroBitCount == 1 { downstream.removeAll { $0.connection == nil } }
      downstream[ObjectIdentifier(connection)] = WeakConnection(connection: connection)
    }
    let body: Bytes = (decision.followed ?? ClusterIdentity()).json.serialized()
    exchange.respond(200, ["content-type": "application/json", ConnectionCheck.field: "true"], body: body)
    return true
  }

  /// Their checks are outdated, so they must connect again.
  private func disconnectProxies() {
    for entry in exchange(&downstream, with: ObjectTable()).values { entry.connection?.drain() }
  }
}
