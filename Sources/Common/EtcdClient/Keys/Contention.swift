import NIOCore

/// Decides when an update tries again after a conflict.
///
/// It first queues behind the other updates of this client. Any further conflict is then with another client, and is followed by a random
/// exponential backoff. That is scaled by the measured round trip, so it adapts to a slow network or an overloaded cluster.
struct Contention: Sendable {
  let deadline: ContinuousClock.Instant
  private let etcd: Etcd
  private let key: Etcd.Bytes
  /// The key with its namespace.
  private let storedKey: Etcd.Bytes
  private var turn: Latch?
  private var conflicts: Int = 0
  private var roundTrip: Duration = .zero
  private var queue: UpdateQueue { etcd.caller.updates }

  init(_ etcd: Etcd, key: Etcd.Bytes) throws {
    self.etcd = etcd
    self.key = key
    storedKey = Etcd.Bytes(try etcd.keySpace.encode(key))
    deadline = .after(etcd.timeout)
  }

  mutating func firstEntry() async throws -> Etcd.KeyValue? {
    if queue.isContended(storedKey) { try await awaitTurn() }
    return try await read()
  }

  /// Returns the entry for the next attempt.
  mutating func entry(afterConflictWith newer: Etcd.KeyValue?, roundTrip: Duration) async throws -> Etcd
    .KeyValue?
  {
    self.roundTrip = roundTrip
    conflicts += 1
    if turn == nil {
      try await awaitTurn()
    } else if conflicts % 3 == 0 {
      // An update that always reads first would always lose against a client that updates in a tight loop.
      return newer
    } else {
      let window = min(roundTrip * (1 << min(conflicts, 10)), ClientLimits.conflictPause, (deadline - .now) / 3)
      try await delay(for: window * Double.random(in: 0...1))
    }
    return try await read()
  }

  /// Passes the turn on if the application's closure takes long. Cancel the result when the closure returns.
  func limitTurn() -> Scheduled<Void>? {
    turn.map { _ in ClientThread.deadlines.schedule(at: .after(ClientLimits.updateTurn)) { end() } }
  }

  /// Throws unless a write can probably be confirmed in time. Giving up before the write leaves no doubt about the outcome.
  func checkTime() throws {
    guard .now + max(roundTrip * 2, min(ClientLimits.writeTime, etcd.timeout / 10)) < deadline else {
      throw timeout
    }
  }

  func end() { if let turn { queue.leave(storedKey, turn) } }

  private mutating func awaitTurn() async throws {
    turn = queue.join(storedKey)
    await turn?.wait(until: deadline)
    try Task.checkCancellation()
  }

  private func read() async throws -> Etcd.KeyValue? {
    if turn != nil { try checkTime() }
    return try await etcd.timeout(deadline - .now).get(key)
  }

  private var timeout: EtcdError {
    EtcdError(
      .unavailable,
      turn == nil
        ? "no time was left to write \"\(key)\"" : "other clients kept changing \"\(key)\" until the timeout")
  }
}
