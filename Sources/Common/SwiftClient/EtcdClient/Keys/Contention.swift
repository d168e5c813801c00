import NIOCore

/// Decides when an update makes its next attempt.
///
/// The updates of one client take turns, so a conflict is usually with another client. It is followed by a random exponential backoff,
/// which is scaled by the measured round trip, so that it adapts to a slow network or an overloaded cluster.
struct Contention: Sendable {
  let deadline: ContinuousClock.Instant
  let turn: TurnQueue<Etcd.Bytes>.Turn
  private let etcd: Etcd
  private let key: Etcd.Bytes
  private let hasQueued: Bool
  private var conflicts: Int = 0

  init(_ etcd: Etcd, key: Etcd.Bytes) throws {
    self.etcd = etcd
    self.key = key
    deadline = .after(etcd.timeout)
    turn = etcd.caller.updates.join(Etcd.Bytes(try etcd.keySpace.encode(key)))
    hasQueued = !turn.start.isOpen
  }

  func firstEntry() async throws -> Etcd.KeyValue? {
    await turn.start.wait(until: deadline)
    try Task.checkCancellation()
    return try await read()
  }

  /// Returns the entry for the next attempt.
  mutating func entry(afterConflictWith newer: Etcd.KeyValue?, roundTrip: Duration) async throws -> Etcd
    .KeyValue?
  {
    conflicts += 1
    // An update that always reads first would always lose against a client that updates in a tight loop.
    if conflicts % 3 == 0 { return newer }
    let window = min(roundTrip * (1 << min(conflicts, 10)), ClientLimits.conflictPause, (deadline - .now) / 3)
    try await delay(for: window * Double.random(in: 0...1))
    return try await read()
  }

  /// Passes the turn on if an attempt takes long. Cancel the result when the attempt ends.
  func limitTurn() -> Scheduled<Void> {
    ClientThread.deadlines.schedule(at: .after(ClientLimits.updateTurn), turn.end)
  }

  /// Throws unless a write can probably be confirmed in time. Giving up before the write leaves no doubt about the outcome.
  func checkTime() throws {
    guard .now + ClientLimits.writeTime(of: etcd.timeout) >= deadline else { return }
    if conflicts > 0 {
      throw EtcdError(.unavailable, "other clients kept changing \"\(key)\" until the timeout")
    }
    throw EtcdError(
      .unavailable,
      "no time was left to write \"\(key)\"" + (hasQueued ? " after this client's earlier updates of it" : ""))
  }

  private func read() async throws -> Etcd.KeyValue? {
    try checkTime()
    return try await etcd.timeout(deadline - .now).get(key)
  }
}
