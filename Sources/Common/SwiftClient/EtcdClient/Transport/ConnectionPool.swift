import Synchronization

/// The endpoints of a client, the one that each lane uses, and the connections to them.
///
/// All calls of a lane go to one endpoint until it fails, so that serializable reads do not jump between members. Failing over also replaces
/// the lane's connections, even those that still work: a new one goes to another address of a name, or to another backend of a load
/// balancer.
final class ConnectionPool: Sendable {
  private struct Slot {
    let connection: Connection
    let task: Task<Void, Never>
    /// The attempts whose callers are waiting.
    var calls: Int = 1
    /// These, and the abandoned attempts that the server has not finished.
    var streams: Int = 1
    var totalCalls: Int = 1
    /// It takes no new calls, and closes after its last one.
    var isRetired: Bool = false
  }

  private struct LaneState {
    var current: Endpoint?
    /// When a call to the current endpoint was first cancelled, if none has succeeded since.
    var silentSince: ContinuousClock.Instant?
    var lastSuccess: ContinuousClock.Instant?
  }

  private struct State {
    var endpoints: [Endpoint] = []
    var lanes: [Route.Lane: LaneState] = [:]
    var slots: [Slot] = []
    var paces: [Route: ReconnectionPace] = [:]

    func place(of connection: Connection) -> Int? { slots.firstIndex { $0.connection === connection } }
    func isInUse(_ connection: Connection) -> Bool {
      place(of: connection).map { !slots[$0].isRetired } ?? false
    }
    func isCurrent(_ connection: Connection) -> Bool {
      lanes[connection.lane]?.current == connection.endpoint && isInUse(connection)
    }

    mutating func retire(where isUnwanted: (Connection) -> Bool) {
      for place in slots.indices where isUnwanted(slots[place].connection) { slots[place].isRetired = true }
      closeUnused()
    }

    mutating func closeUnused() {
      slots.removeAll { slot in
        guard slot.isRetired, slot.calls == 0 else { return false }
        slot.task.cancel()
        return true
      }
    }
  }

  let tls: Etcd.TLS?
  let closing: Latch = Latch()
  let addresses: AddressBook
  private let callsPerConnection: Int
  private let callThread: ClientThread = .forCalls()
  private let state: Mutex<State> = Mutex(State())

  init(
    _ endpoints: [Endpoint], tls: Etcd.TLS?, addresses: AddressBook,
    callsPerConnection: Int = ClientLimits.callsPerConnection
  ) {
    self.tls = tls
    self.addresses = addresses
    self.callsPerConnection = callsPerConnection
    replaceEndpoints(by: endpoints)
  }

  var endpoints: [Endpoint] { state.withLock { $0.endpoints } }
  var isClosed: Bool { closing.isOpen }

  func thread(of lane: Route.Lane) -> ClientThread {
    switch lane {
    case .calls: callThread
    case .watches: .watches
    case .sessions: .sessions
    }
  }

  func choices(for route: Route) -> RetryPlan.Choices {
    let endpoints = route.target.map { [$0] } ?? endpoints
    return RetryPlan.Choices(endpoints: endpoints.count, addresses: max(1, addresses.count(of: endpoints)))
  }

  func streamCount(in lane: Route.Lane) -> Int {
    state.withLock { $0.slots.reduce(0) { $0 + ($1.connection.lane == lane ? $1.streams : 0) } }
  }

  func replaceEndpoints(by endpoints: [Endpoint]) {
    // A random start spreads the clients of a cluster over its members.
    let start = LaneState(current: endpoints.randomElement())
    addresses.keep(only: endpoints)
    state.withLock { state in
      (state.endpoints, state.paces) = (endpoints, [:])
      for lane in Route.Lane.allCases where state.lanes[lane]?.current.map(endpoints.contains) != true {
        state.lanes[lane] = start
      }
      state.retire { !endpoints.contains($0.endpoint) }
    }
  }

  /// Every connection that this returns must be passed to both `release` and `streamEnded`.
  func acquire(_ route: Route) throws(EtcdError) -> Connection {
    try state.withLock { state throws(EtcdError) in
      guard !isClosed else { throw .closed }
      guard let endpoint = route.target ?? state.lanes[route.lane]?.current else {
        throw EtcdError(.unreachable, "no endpoint is known")
      }
      let place = state.slots.firstIndex {
        !$0.isRetired && $0.streams < ClientLimits.streamsPerConnection && $0.connection.lane == route.lane
          && $0.connection.endpoint == endpoint
      }
      if let place {
        state.slots[place].calls += 1
        state.slots[place].streams += 1
        state.slots[place].totalCalls += 1
        if state.slots[place].totalCalls >= callsPerConnection { state.slots[place].isRetired = true }
        return state.slots[place].connection
      }
      let thread = thread(of: route.lane)
      let connection = try Connection(
        to: endpoint, lane: route.lane, on: thread, tls: tls, addresses: addresses)
      state.slots.append(
        Slot(connection: connection, task: Task.detached(executorPreference: thread) { await connection.run() })
      )
      return connection
    }
  }

  func streamEnded(on connection: Connection, hasSucceeded: Bool) {
    state.withLock { state in
      if let place = state.place(of: connection) { state.slots[place].streams -= 1 }
      guard hasSucceeded, state.isCurrent(connection) else { return }
      state.lanes[connection.lane] = LaneState(current: connection.endpoint, lastSuccess: .now)
      state.paces[connection.route]?.noteSuccess()
    }
  }

  func release(_ connection: Connection) {
    state.withLock { state in
      guard let place = state.place(of: connection) else { return }
      state.slots[place].calls -= 1
      if state.slots[place].isRetired { state.closeUnused() }
    }
  }

  /// Returns the tasks of the connections, which end when these are closed.
  @discardableResult
  func close() -> [Task<Void, Never>] {
    closing.open()
    let tasks = state.withLock { state in
      defer { state.slots = [] }
      return state.slots.map(\.task)
    }
    for task in tasks { task.cancel() }
    return tasks
  }
}

// MARK: Failover

extension ConnectionPool {
  /// False once the connection's lane has failed over.
  func isCurrent(_ connection: Connection) -> Bool { state.withLock { $0.isCurrent(connection) } }

  /// Whether other calls of the lane have recently succeeded at the same endpoint.
  func isServing(_ connection: Connection, within time: Duration) -> Bool {
    state.withLock {
      $0.isCurrent(connection) && $0.lanes[connection.lane]?.lastSuccess.map { .now - $0 < time } == true
    }
  }

  /// An application that always cancels its calls before they count as slow must fail over too.
  func isSilent(afterCancellationOn connection: Connection) -> Bool {
    state.withLock { state in
      guard state.isCurrent(connection) else { return false }
      let since = state.lanes[connection.lane]?.silentSince ?? .now
      state.lanes[connection.lane]?.silentSince = since
      return .now - since > ClientLimits.patience
    }
  }

  /// Makes the connection's lane fail over, unless another call has done so already.
  func leave(_ connection: Connection, after symptom: Failure.Symptom) {
    let (route, hasOtherAddresses) = (connection.route, addresses.count(of: [connection.endpoint]) > 1)
    state.withLock { state in
      guard state.isInUse(connection) else { return }
      if state.isCurrent(connection), let place = state.endpoints.firstIndex(of: connection.endpoint) {
        state.lanes[route.lane] = LaneState(current: state.endpoints[(place + 1) % state.endpoints.count])
      }
      guard
        state.paces[route, default: ReconnectionPace()].allowsReplacement(
          after: symptom, age: .now - connection.openedAt, hasOtherAddresses: hasOtherAddresses)
      else { return }
      addresses.noteFailure(at: connection.location)
      state.retire { $0.route == route }
    }
  }

  /// Moves the other lanes away from an address, after this lane has found a better one. They need not each run into the same failure.
  func follow(_ successful: Route.Lane, awayFrom failed: Connection, openedBefore time: ContinuousClock.Instant)
  {
    state.withLock { state in
      let better = state.lanes[successful]?.current
      for lane in Route.Lane.allCases
      where state.lanes[lane]?.current == failed.endpoint && better != failed.endpoint {
        state.lanes[lane] = LaneState(current: better)
      }
      state.retire { $0.lane != successful && $0.location == failed.location && $0.openedAt < time }
    }
  }
}

extension EtcdError {
  static var closed: EtcdError { EtcdError(.closed, "the client has been closed") }
}
