import Synchronization

/// The endpoints of a client, the one that is in use, and the connections to them.
///
/// All calls go to one endpoint until it fails, so that serializable reads do not jump between members. A connection that has failed is
/// replaced instead of reconnected: the new one resolves the name and reads the certificates again.
final class ConnectionPool: Sendable {
  enum Ending {
    case reply
    /// The connection has broken or timed out.
    case failure
    /// The caller has stopped waiting.
    case cancellation
  }

  private struct Slot {
    let connection: Connection
    let isForLongCalls: Bool
    let task: Task<Void, Never>
    /// The attempts whose callers are waiting.
    var calls: Int = 1
    /// These, and the abandoned attempts that the server has not finished.
    var streams: Int = 1
    /// It takes no new calls, and closes after its last one.
    var isRetired: Bool = false
  }

  private struct State {
    var endpoints: [Endpoint]
    var current: Endpoint?
    /// When a call to the current endpoint was first cancelled, if none has had a reply since.
    var silentSince: ContinuousClock.Instant?
    var slots: [Slot] = []
    var isClosed: Bool = false

    mutating func leave(_ endpoint: Endpoint) {
      guard current == endpoint, let place = endpoints.firstIndex(of: endpoint) else { return }
      (current, silentSince) = (endpoints[(place + 1) % endpoints.count], nil)
    }

    /// An application that always cancels its calls before they time out must leave a silent endpoint too.
    mutating func isSilent(after ending: Ending) -> Bool {
      silentSince = ending == .cancellation ? silentSince ?? .now : nil
      return silentSince.map { .now - $0 > ClientLimits.patience } ?? false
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
  private let state: Mutex<State>

  init(_ endpoints: [Endpoint], tls: Etcd.TLS?) {
    self.tls = tls
    // A random start spreads the clients of a cluster over its members.
    state = Mutex(State(endpoints: endpoints, current: endpoints.randomElement()))
  }

  var endpoints: [Endpoint] { state.withLock { $0.endpoints } }
  var isClosed: Bool { state.withLock { $0.isClosed } }

  /// The endpoint to use, and the number of all endpoints. Nil until the first have been discovered.
  var choice: (endpoint: Endpoint, count: Int)? {
    state.withLock { state in state.current.map { ($0, state.endpoints.count) } }
  }

  func replaceEndpoints(by endpoints: [Endpoint]) {
    state.withLock { state in
      state.endpoints = endpoints
      if state.current.map(endpoints.contains) != true { state.current = endpoints.randomElement() }
      for place in state.slots.indices where !endpoints.contains(state.slots[place].connection.endpoint) {
        state.slots[place].isRetired = true
      }
      state.closeUnused()
    }
  }

  /// Moves on to the next endpoint, unless another call has done so already.
  func leave(_ endpoint: Endpoint) { state.withLock { $0.leave(endpoint) } }

  /// Every connection that this returns must be passed to both `release` and `streamEnded`.
  func acquire(_ endpoint: Endpoint, forLongCall: Bool) throws(EtcdError) -> Connection {
    try state.withLock { state throws(EtcdError) in
      guard !state.isClosed else { throw .closed }
      let place = state.slots.firstIndex {
        !$0.isRetired && $0.isForLongCalls == forLongCall && $0.connection.endpoint == endpoint
          && $0.streams < ClientLimits.streamsPerConnection
      }
      if let place {
        state.slots[place].calls += 1
        state.slots[place].streams += 1
        return state.slots[place].connection
      }
      let connection = try Connection(to: endpoint, tls: tls)
      state.slots.append(
        Slot(
          connection: connection, isForLongCalls: forLongCall, task: Task.detached { await connection.run() }))
      return connection
    }
  }

  func streamEnded(on connection: Connection) {
    state.withLock { state in
      if let place = state.slots.firstIndex(where: { $0.connection === connection }) {
        state.slots[place].streams -= 1
      }
    }
  }

  func release(_ connection: Connection, after ending: Ending) {
    state.withLock { state in
      guard let place = state.slots.firstIndex(where: { $0.connection === connection }) else { return }
      state.slots[place].calls -= 1
      let isSilent = connection.endpoint == state.current && state.isSilent(after: ending)
      if isSilent { state.leave(connection.endpoint) }
      if ending == .failure || isSilent { state.slots[place].isRetired = true }
      if state.slots[place].isRetired { state.closeUnused() }
    }
  }

  /// Returns the tasks of the connections, which end when these are closed.
  @discardableResult
  func close() -> [Task<Void, Never>] {
    let tasks = state.withLock { state in
      state.isClosed = true
      defer { state.slots = [] }
      return state.slots.map(\.task)
    }
    for task in tasks { task.cancel() }
    return tasks
  }
}

extension EtcdError {
  static var closed: EtcdError { EtcdError(.closed, "the client has been closed") }
}
