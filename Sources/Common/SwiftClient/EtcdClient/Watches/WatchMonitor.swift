import SwiftProtobuf

/// Checks regularly that the stream of a watch keeps up with the cluster, and replaces it if it does not.
///
/// A stream stays open and silent at a mirror that has lost its cluster. A successful read says nothing about it, because the read may have
/// failed over, or a load balancer may have sent it elsewhere. So the monitor reads the cluster's revision, and then requires the stream
/// itself to reach that revision, with events or with answers to progress requests.
struct WatchMonitor {
  private let follower: WatchFollower
  private let state: WatchState
  /// Doubles with each replacement, because a stream that begins far back may take a long time to respond.
  private var patience: Duration = ClientLimits.patience
  /// The last comparison of the observer with the cluster. It stands until either of them changes.
  private var comparison: (revision: Int64, next: Int64, isCurrent: Bool)?
  private var pool: ConnectionPool { follower.etcd.caller.pool }

  init(_ follower: WatchFollower, _ state: WatchState) {
    self.follower = follower
    self.state = state
  }

  /// Runs until the task is cancelled or the cluster's history changes.
  mutating func run() async throws {
    var (start, nextStream) = (ContinuousClock.now, state.nextStream)
    while true {
      var (position, reachedAt) = (state.position, ContinuousClock.now)
      if follower.observer != nil {
        await nextStream.wait(until: start + ClientLimits.watchCheckInterval)
      } else {
        if state.stream == nil { await nextStream.wait() }
        try await awaitScaledInterval()
      }
      try Task.checkCancellation()
      (start, nextStream) = (.now, state.nextStream)
      guard
        let reading = try? await follower.reading(notBefore: max(reachedAt, start - ClientLimits.sharedReadAge))
      else { continue }
      try position.check(reading.header)
      if let staleness = reading.header.staleness {
        follower.observer?.noteStaleness(staleness)
      } else if try await awaitRevision(reading.header.revision) {
        patience = ClientLimits.patience
        follower.observer?.noteCurrent(asOf: reading.start)
      }
    }
  }

  /// The streams are counted only after the first interval, because they may all have been reconnecting. The random part spreads their checks.
  private func awaitScaledInterval() async throws {
    try await delay(for: ClientLimits.watchCheckInterval)
    let load = Double(pool.streamCount(in: .watches)) / Double(ClientLimits.checkedStreams)
    if load > 1 {
      try await delay(for: ClientLimits.watchCheckInterval * (load - 1) * Double.random(in: 0...2))
    }
  }

  /// Returns whether all changes up to the revision have been delivered.
  private mutating func awaitRevision(_ revision: Int64) async throws -> Bool {
    let (start, waitStart) = (ContinuousClock.now, ClientThread.watches.waitingClock)
    while state.position.next <= revision {
      guard let stream = state.stream else { return false }
      if stream.acceptsProgressRequests {
        if stream.quietSince != nil {
          await stream.call.send(Etcdserverpb_WatchRequest.with { $0.progressRequest = .init() })
        }
      } else if follower.observer == nil, pool.isCurrent(stream.call.connection) {
        // Nothing shows whether this watch lags, so it just follows the reads when they fail over.
        return false
      }
      let waited = ClientThread.watches.waitingClock - waitStart
      // A mirror of Go etcd before 3.4.25 and 3.5.8 accepts progress requests, but may not be able to advance.
      if !stream.acceptsProgressRequests || waited > ClientLimits.patience / 2,
        await isObserverCurrent(at: revision)
      {
        return true
      }
      // Incoming data may be a large event, but it may also belong to other streams, so the longer wait is still bounded.
      guard waited < patience * (stream.call.connection.inflow.isReceiving ? 10 : 1) else {
        replaceStream(ifQuietSince: start, behind: revision)
        return false
      }
      try await delay(for: max(ClientLimits.progressInterval, (.now - start) / 2))
    }
    return true
  }

  private mutating func isObserverCurrent(at revision: Int64) async -> Bool {
    let next = state.position.next
    if let comparison, comparison.revision == revision, comparison.next == next { return comparison.isCurrent }
    guard let isCurrent = try? await follower.observer?.matchesCluster(at: revision) else { return false }
    comparison = (revision, next, isCurrent)
    return isCurrent
  }

  private mutating func replaceStream(ifQuietSince time: ContinuousClock.Instant, behind revision: Int64) {
    guard let stream = state.takeStream(ifQuietSince: time) else { return }
    if stream.acceptsProgressRequests || follower.observer != nil {
      patience = min(patience * 2, ClientLimits.longestWait)
    }
    pool.leave(stream.call.connection, after: .reply)
    stream.scope.cancel(
      because: EtcdError(
        .unavailable,
        "\(stream.call.connection.location): the watch has not reached the cluster's revision \(revision)"))
  }
}
