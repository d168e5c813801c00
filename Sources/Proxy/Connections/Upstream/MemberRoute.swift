import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdSettings
import EtcdWire

/// The way of one request to a member. It chooses the member, waits for a connection, and chooses another member after a failure. Every
/// request of a proxy goes this way: those of its clients, and its own.
///
/// A request is sent again only if nothing of it has left, or if it only reads. etcd 3.4 sends any request again, and so may execute it
/// twice: proxy/httpproxy/reverse.go.
package final class MemberRoute: UpstreamWaiter, Listed {
  /// Why no member's reply will come.
  package enum Refusal {
    case noEndpoints
    /// This many endpoints failed.
    case allFailed(Int)
    /// The endpoints that are left lead back to this proxy.
    case loop
    case noConnection(limit: Int)
    /// The request has waited in vain for a connected member.
    case unreachable(RPCStatus)
    /// No available member accepts a forwarded user, for this reason.
    case notListed(String)

    /// As gRPC's own clients would report it.
    package var status: RPCStatus {
      switch self {
      case .unreachable(let status): status
      case .notListed(let reason): RPCStatus(.failedPrecondition, "etcdproxy: " + reason)
      case .loop: RPCStatus(.unavailable, ViaMark.refusal)
      case .noEndpoints, .allFailed, .noConnection: RPCStatus(.connectionLost)
      }
    }
  }

  /// Nil: the request may go to any member, counts as its load, and is refused when it has tried all. Otherwise it goes only to members
  /// that are connected, and waits this long for one.
  package let wait: ClientSettings.ConnectWait?
  /// When the request began to wait for a connected member; nil while it does not.
  var waitingSince: Instant?
  package private(set) var attempts: Int = 0
  /// A failed attempt may have reached its member.
  package private(set) var mayHaveArrived: Bool = false
  /// The member of the present attempt, and the connection once there is one.
  package private(set) var pool: ConnectionPool?
  package private(set) var connection: UpstreamConnection?

  let members: UpstreamMembers
  /// The only member that may get the request; nil for any.
  private let onlyMember: EndpointTable.ID?
  /// Strong reference until the route ends: nobody else may hold a request that waits.
  private(set) var request: (any RoutedRequest)?
  /// The member had failed before, and no other was left.
  private var isLastResort: Bool = false
  /// The connection before this request: the bytes that had left on it, whether it had carried other requests, and the time.
  private var before: (sentBytes: UInt64, wasUsed: Bool, time: Instant) = (0, false, Instant(nanoseconds: 0))
  private var sentAt: Instant?
  /// Members that do not get the request again, and how many of them were tried as a last resort.
  private var tried: [EndpointTable.ID] = []
  private var lastResorts: Int = 0
  private var foundLoop: Bool = false
  /// The members that do not accept the request's user, and the reason of the last one.
  private var unlisted: (members: [EndpointTable.ID], reason: String)?
  /// Set while the `LatenessMonitor` lists this route.
  private(set) var expected: (reply: ExpectedReply, since: Instant)?
  package var place: Int = -1
  private(set) var hedge: Hedge?
  /// How often the request has left a late member since it last made progress.
  private(set) var restarts: Int = 0

  package init(
    _ members: UpstreamMembers, wait: ClientSettings.ConnectWait? = nil, onlyMember: EndpointTable.ID? = nil
  ) {
    self.members = members
    self.wait = wait
    self.onlyMember = onlyMember
  }

  // MARK: Choosing a member

  /// Starts the next attempt. The request may be opened from here. A request with a `wait` is never refused from here for lack of members.
  package func send(_ request: any RoutedRequest) {
    assert(pool == nil, "a request is on its way to two members")
    self.request = request
    guard attempts < Limits.HTTPProxy.attempts else { return refuse(refusal) }
    let lane = request.lane
    let reply: ExpectedReply? = request.expectedReply
    guard let pool = pick(for: request, lane, isWrite: reply == .write) else {
      if let reason = unlisted?.reason { return members.loop.post { self.refuse(.notListed(reason)) } }
      return wait == nil ? refuse(refusal) : members.waiting.add(self)
    }
    attempts += 1
    self.pool = pool
    if wait == nil { isLastResort = members.requestStarted(pool.id) }
    if let reply { expect(reply) }
    pool.connect(self, lane)
  }

  private func pick(for request: any RoutedRequest, _ lane: Lane, isWrite: Bool) -> ConnectionPool? {
    if let onlyMember { return unlisted == nil ? members.connectedPool(onlyMember) : nil }
    func pick(without excluded: [EndpointTable.ID]) -> ConnectionPool? {
      members.pick(
        without: unlisted.map { excluded + $0.members } ?? excluded, amongConnected: wait != nil,
        isWrite: isWrite
      ) {
        request.isServedByLearner
      }
    }
    if let pool = pick(without: tried) {
      guard pool.refuses(lane) else { return pool }
      return pick(without: tried + members.pools.filter { $0.refuses(lane) }.map(\.id)) ?? pool
    }
    guard wait != nil else { return nil }
    tried = []
    return pick(without: [])
  }

  /// A member is connected now.
  func resume() { if let request { send(request) } }

  /// An endpoint that had failed before, and fails again, counts as unavailable.
  private var refusal: Refusal {
    if foundLoop { return .loop }
    return tried.count == lastResorts ? .noEndpoints : .allFailed(tried.count - lastResorts)
  }

  func connected(_ connection: UpstreamConnection) {
    guard let request else { return }
    guard connection.admits(request) else { return skip(connection, request) }
    self.connection = connection
    before = (connection.sentBytes, connection.isUsed, members.now)
    sentAt = before.time
    connection.pool.pace.requests.increment()
    if !request.open(on: connection) {
      fail(connection.health(after: "the connection cannot be used"), isBlamed: false, isReplayable: true)
    }
  }

  /// Tries the other members, since some may have been upgraded already. Nothing was sent, so this is no attempt.
  private func skip(_ connection: UpstreamConnection, _ request: any RoutedRequest) {
    unlisted = ((unlisted?.members ?? []) + [connection.pool.id], connection.identityRefusal)
    attempts -= 1
    connection.returnUnused()
    leaveMember()
    send(request)
  }

  func couldNotConnect(_ health: EndpointHealth) { fail(health, isBlamed: true, isReplayable: true) }
  func noConnection(limit: Int) { refuse(.noConnection(limit: limit)) }

  // MARK: The reply

  /// The reply's head has arrived. Returns false if the request came back to this proxy: then cancel the call, and call `cameBack`.
  package func accepts(_ call: Call) -> Bool {
    if call.didReceiveAll || call.status == 508, members.via.isIn(call.headers) { return false }
    if isLastResort, let pool { members.probeSoon(pool.endpoint) }
    replyArrived()
    return true
  }

  /// No member has seen the request, so any request may go to another endpoint.
  ///
  /// - Parameter isWhole: the request can be sent from its beginning.
  package func cameBack(isWhole: Bool) {
    foundLoop = true
    fail(EndpointHealth(.unreachable, ViaMark.refusal), isBlamed: true, isReplayable: isWhole)
  }

  /// Returns true if this error says that the member has not executed the request, and another member may serve it. Then cancel the call,
  /// and call `passOver` and `send`.
  package func mayTryAnother(after error: String) -> Bool {
    guard let pool else { return false }
    // The proxy's knowledge of roles is late for a moment when a new member takes over an address.
    if let role = EndpointRole(refusal: error) { return members.refused(as: role, by: pool) }
    if error == GRPC.onlyHTTP { pool.protocols.refusesGRPC = true }
    // Probes do not tell a member that is cut off from the busy ones, which still renew leases.
    let isLocal: Bool =
      [GRPC.onlyHTTP, RPCStatus.diskFull.message, RPCStatus.diskHangs.message].contains(error)
      || error == RPCStatus.noLeader.message && request?.expectedReply == .renewal
    return isLocal && members.availablePools.contains { $0 !== pool && !tried.contains($0.id) }
  }

  /// The call failed before anything of its reply was used. Sends the request again if that is safe, else refuses it.
  ///
  /// - Parameter onlyReads: sending the request twice has the same effect as sending it once.
  package func callFailed(_ failure: CallFailure, isWhole: Bool, onlyReads: Bool) {
    let hasLeft: Bool = connection?.sentBytes != before.sentBytes && failure != .notProcessed
    if hasLeft { mayHaveArrived = true }
    let isReplayable: Bool = isWhole && (onlyReads || !hasLeft)
    let health: EndpointHealth =
      connection?.health(after: failure.text) ?? EndpointHealth(.unreachable, failure.text)
    switch failure {
    case .reset: fail(health, isBlamed: false, isReplayable: isWhole && onlyReads, isFinal: true)
    case .malformed: fail(health, isBlamed: true, isReplayable: isReplayable)
    case .notProcessed, .connectionLost, .cancelled:
      fail(health, isBlamed: !before.wasUsed, isReplayable: isReplayable)
    }
  }

  /// Has the member probed if its reply has not begun in time.
  package func probeIfLate(at now: Instant) {
    guard let pool, let sentAt, now - sentAt >= Limits.Upstream.silentTime else { return }
    members.probeSoon(pool.endpoint)
  }

  /// - Parameters:
  ///   - isBlamed: the endpoint is not used for a while.
  ///   - isFinal: the endpoint would reply the same again.
  private func fail(_ health: EndpointHealth, isBlamed: Bool, isReplayable: Bool, isFinal: Bool = false) {
    guard let pool, let request else { return }
    if isBlamed { members.failed(pool, health) }
    request.attemptFailed(health.reason)
    // A kept connection that had ended says nothing about its endpoint, which may get the request again.
    if isBlamed || isFinal || !isReplayable || wait != nil { tried.append(pool.id) }
    if isBlamed, isReplayable, isLastResort { lastResorts += 1 }
    leaveMember()
    isReplayable ? send(request) : refuse(refusal)
  }

  // MARK: Late members

  /// The member owes a reply from now on, unless it owes one already.
  package func expect(_ reply: ExpectedReply) {
    guard expected == nil, members.pools.count > 1 || reply == .events, onlyMember == nil, let pool else {
      return
    }
    let (now, monitor) = (members.now, members.lateness)
    expected = (reply, now)
    monitor.add(self, reply)
    monitor.review(by: now + pool.pace.limit(for: reply))
  }

  package func replyArrived() {
    // The wait for a new connection says nothing about later requests.
    if let (reply, since) = expected {
      pool?.pace.answered(reply, sentAt: max(since, sentAt ?? since), at: members.now)
    }
    sentAt = nil
    expectNothing()
    hedge.take()?.cancel()
  }

  package func expectNothing() { if expected.take() != nil { members.lateness.remove(self) } }

  /// Sends the request to another member, after its call has been canceled. It has not failed, so this counts as no attempt.
  package func restart() {
    guard let request else { return }
    if connection == nil { pool?.leave(self) } else { mayHaveArrived = true }
    attempts -= 1
    restarts += 1
    // The late member ranks below the others, and stays available in case they fail.
    (tried, lastResorts) = ([], 0)
    leaveMember()
    send(request)
  }

  /// A stream has made progress, so its earlier failures no longer count.
  package func forgetFailures() {
    attempts = 1
    tried = []
    lastResorts = 0
    restarts = 0
  }

  /// The request is a stream that should continue at a nearer member, if it can move.
  package var isTooFar: Bool {
    connection != nil && pool?.pace.streamsDismissedAt.map { $0 > before.time } == true
  }

  /// The request's member does not respond, and nothing has arrived from it for `Limits.Upstream.silentTime`, counted from `start` at the
  /// earliest. A member that only refuses new connections may still finish its open requests.
  package func isStranded(since start: Instant) -> Bool {
    guard let pool, let state = members.table[pool.id]?.state,
      state == .silent || connection == nil && !state.responds
    else { return false }
    let heard: Instant = pool.connections.filter(\.isReady).reduce(start) { max($0, $1.lastReceived) }
    return members.now - heard >= Limits.Upstream.silentTime
  }

  /// Another endpoint responds, though perhaps without a leader, and the request has not been to as many as there are.
  package var mayTryResponding: Bool { members.table.hasResponding && restarts < members.pools.count }

  package var hasAlternative: Bool { pool.map { members.table.hasAlternative(to: $0.id) } ?? false }

  /// Returns false if no other member is suitable.
  func startHedge() -> Bool {
    guard let pool, let request, let other = members.pick(without: tried + [pool.id], amongConnected: true),
      members.table.lateness(of: other.id) < max(.slow, members.table.lateness(of: pool.id)),
      !other.refuses(request.lane)
    else { return false }
    let hedge = Hedge(for: self, at: other)
    self.hedge = hedge
    other.connect(hedge, request.lane)
    return true
  }

  func hedgeWon(_ call: Call, on connection: UpstreamConnection) {
    guard let request, let first = pool, sentAt != nil else { return call.cancel() }
    leaveMember()
    pool = connection.pool
    self.connection = connection
    before = (0, true, members.now)
    mayHaveArrived = true
    if wait == nil { isLastResort = members.requestStarted(connection.pool.id) }
    connection.pool.pace.requests.increment()
    members.lateness.overtaken(first)
    request.adopt(call)
  }

  // MARK: The end

  /// The member's reply was of no use. The next `send` prefers the other members.
  package func passOver() {
    if let pool { tried.append(pool.id) }
    leaveMember()
  }

  func refuse(_ refusal: Refusal) {
    let request: (any RoutedRequest)? = request
    end()
    request?.refused(refusal)
  }

  /// The request needs its member no longer. Its call is its own to cancel.
  package func end() {
    if waitingSince != nil { members.waiting.remove(self) }
    if connection == nil { pool?.leave(self) }
    leaveMember()
    request = nil
  }

  private func leaveMember() {
    expectNothing()
    hedge.take()?.cancel()
    if wait == nil, let pool { members.requestFinished(pool.id) }
    (pool, connection, sentAt) = (nil, nil, nil)
  }
}

extension CallFailure {
  /// For the log.
  package var text: String {
    switch self {
    case .reset(let code): "the endpoint broke the call off (\(code))"
    case .notProcessed: "the endpoint takes no more calls"
    case .connectionLost: "the connection was lost before a reply came"
    case .malformed(let text): text
    case .cancelled: "it answered in another protocol"
    }
  }
}
