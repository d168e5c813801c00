import EtcdBase
import EtcdEvent
import EtcdHTTP

/// Finds the connections to an endpoint that are open but lead nowhere, and closes them.
///
/// When a machine disappears or a firewall drops a flow, nothing closes the connection. The member may be back at a new address and
/// pass every health probe on a new connection, while requests still go to the old one. Silence alone is not enough to close a
/// connection, though: the member may only be paused, and closing would fail writes that it is about to answer. So there must also be
/// evidence that a better path exists.
///
/// - An HTTP/2 connection is probed itself (`UpstreamConnection.probeIfQuiet`). It is closed if it does not answer while a new
///   connection does.
/// - An HTTP/1.1 connection cannot be probed while it carries a request. It is closed if it is silent and the endpoint's name no longer
///   resolves to its address. Idle ones are also closed when a request on another one goes unanswered.
/// - If the name has several addresses, an HTTP/2 connection is also closed if its server still cannot serve after that of a new connection
///   could. An HTTP/1.1 connection gets no further requests once its address has failed.
final class StaleConnectionCheck: UpstreamWaiter {
  private unowned let pool: ConnectionPool
  private let dialer: UpstreamDialer
  /// When the trial of a new connection began; nil while none is under way.
  private var trialStart: Instant?
  private var trial: ProbeCall?
  /// The last trial that was answered.
  private var success: (start: Instant, end: Instant, canServe: Bool)?
  private var lastLookup: Instant

  private static let reason: String = "the connection is silent, but the endpoint is reachable on a new one"
  private static let reasonToMove: String = "the server cannot serve, but another address of the endpoint can"

  init(_ pool: ConnectionPool, _ dialer: UpstreamDialer) {
    self.pool = pool
    self.dialer = dialer
    lastLookup = dialer.loop.now
  }

  /// Call it about once a second.
  func tick(_ connections: [UpstreamConnection], at now: Instant) {
    checkHTTP2(connections.filter { $0.isReady && $0.lane.isHTTP2 && !$0.lane.isAuxiliary }, at: now)
    checkHTTP1(connections.filter { $0.isReady && !$0.lane.isHTTP2 }, at: now)
  }

  // MARK: HTTP/2

  private func checkHTTP2(_ connections: [UpstreamConnection], at now: Instant) {
    if let trialStart, now - trialStart >= Limits.HTTPProxy.probeTimeout { endTrial() }
    for connection in connections {
      connection.probeIfQuiet(at: now)
      moveIfUseless(connection, at: now)
      guard let since = connection.unansweredSince, now - since >= Limits.HTTPProxy.slowRequestTime else {
        continue
      }
      guard let success, success.start > since else {
        startTrial(at: now)
        continue
      }
      // A member that resumes after a pause answers on both connections, but not at the same instant.
      if now - success.end >= Limits.HTTPProxy.slowRequestTime { connection.close(Self.reason) }
    }
  }

  private func moveIfUseless(_ connection: UpstreamConnection, at now: Instant) {
    guard let refused = connection.refusedProbes else { return }
    guard let success, success.canServe, success.start > refused.first else { return startTrial(at: now) }
    // After an election, the members do not all learn of the leader at the same instant.
    if refused.last - success.end >= Limits.HTTPProxy.slowRequestTime { connection.close(Self.reasonToMove) }
  }

  private func startTrial(at now: Instant) {
    guard trialStart == nil, pool.retiredAt == nil else { return }
    trialStart = now
    pool.connect(self, .trial)
  }

  func connected(_ connection: UpstreamConnection) {
    trial = connection.probe { [weak self, weak connection] _, result in
      guard let self, let trialStart, case .success = result else { return }
      success = (trialStart, dialer.loop.now, connection?.refusedProbes == nil)
    }
  }

  // The trial ends at its timeout, which also paces the attempts.
  func couldNotConnect(_ reason: String) {}
  func noConnection(limit: Int) {}

  private func endTrial() {
    trialStart = nil
    trial.take()?.cancel()
    pool.leave(self)
    pool.close(.trial)
  }

  // MARK: HTTP/1.1

  private func checkHTTP1(_ connections: [UpstreamConnection], at now: Instant) {
    for connection in connections where connection.isAddressAvoided { connection.drain() }
    let unanswered: Instant? = connections.filter {
      $0.hasCalls && $0.lastChange > $0.lastReceived && now - $0.lastChange >= Limits.HTTPProxy.slowRequestTime
    }.map(\.lastChange).max()
    if let unanswered {
      for connection in connections where !connection.hasCalls && connection.lastReceived < unanswered {
        connection.close()
      }
    }
    // A request for a lock may wait for hours, so only one that has just become late causes a lookup.
    let isDue: Bool =
      now - lastLookup >= Limits.HTTPProxy.probeInterval
      || unanswered.map { lastLookup - $0 < Limits.HTTPProxy.probeTimeout } ?? false
    guard isDue, !connections.isEmpty, !pool.url.scheme.isUnix, !pool.url.hasAddress,
      let port = pool.url.portNumber
    else { return }
    lastLookup = now
    dialer.resolver.addresses(of: pool.url.host, port: port) { [loop = dialer.loop] result in
      guard case .success(let addresses) = result else { return }
      for connection in connections
      where loop.now - connection.lastReceived >= Limits.HTTPProxy.slowRequestTime
        && connection.address.map(addresses.contains) == false
      {
        connection.close(Self.reason)
      }
    }
  }
}
