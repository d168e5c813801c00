import Synchronization

extension Etcd {
  /// The keys of a range at one revision.
  public struct Snapshot: Sendable {
    /// The entries by key.
    public internal(set) var entries: [Bytes: KeyValue]
    /// The revision of the last change that the snapshot includes, or at which it was loaded.
    public internal(set) var revision: Int64
    /// The maximum age of the data, as last reported by a mirror that serves the view during an outage, and otherwise nil.
    public internal(set) var staleness: Duration?

    /// Creates a snapshot, for example in a test double.
    public init(entries: [KeyValue] = [], revision: Int64 = 0, staleness: Duration? = nil) {
      self.entries = Dictionary(entries.map { ($0.key, $0) }) { $1 }
      self.revision = revision
      self.staleness = staleness
    }

    /// The entry of a key.
    public subscript(key: some BytesConvertible) -> KeyValue? { entries[key.etcdBytes] }

    /// The entries in key order.
    public var sorted: [KeyValue] { entries.values.sorted { $0.key < $1.key } }
  }

  /// A local copy of a range that stays current.
  ///
  /// The view applies whole revisions, so it never shows part of a transaction. It keeps its last state during an outage, and reloads
  /// after a compaction or a restore.
  public final class View: Sendable {
    private struct State {
      var snapshot: Snapshot
      var isRunning: Bool = false
      var hasWatch: Bool = false
      /// The snapshot has every change that was acknowledged before this time.
      var confirmedAt: ContinuousClock.Instant?
      var subscribers: [Int: AsyncStream<Snapshot>.Continuation] = [:]
      var lastSubscriber: Int = 0
    }

    private let etcd: Etcd
    private let range: KeyRange
    private let state: Mutex<State>
    /// Keeps the updates of the watch and of the confirmations in order.
    private let publishing: Mutex<Void> = Mutex(())

    /// Loads a range. Call ``run()`` to keep it current, or use ``Etcd/withView(prefix:_:)``, which does both.
    public init(_ etcd: Etcd, range: KeyRange) async throws {
      self.etcd = etcd.using(.watches)
      self.range = range
      state = Mutex(State(snapshot: try await Self.load(etcd, range)))
    }

    deinit { for subscriber in state.withLock({ $0.subscribers.values }) { subscriber.finish() } }

    /// The current state. Reading it needs no request.
    public var snapshot: Snapshot { state.withLock { $0.snapshot } }

    /// Whether the view has an open watch, and its snapshot has every change that was acknowledged more than five seconds ago.
    ///
    /// While this is false, the snapshot may be falling behind.
    public var isConnected: Bool {
      state.withLock {
        $0.hasWatch && $0.confirmedAt.map { .now - $0 < ClientLimits.viewConfirmationLifetime } == true
      }
    }

    /// The current state, followed by later ones. A slow consumer skips to the newest.
    public var updates: AsyncStream<Snapshot> {
      let (stream, subscriber) = AsyncStream<Snapshot>.makeStream(bufferingPolicy: .bufferingNewest(1))
      let id = state.withLock { state in
        subscriber.yield(state.snapshot)
        state.lastSubscriber += 1
        state.subscribers[state.lastSubscriber] = subscriber
        return state.lastSubscriber
      }
      subscriber.onTermination = { [weak self] _ in self?.state.withLock { $0.subscribers[id] = nil } }
      return stream
    }

    /// Follows the cluster until the task is cancelled, or until an error that retrying cannot fix, such as a revoked permission.
    public func run() async throws {
      try state.withLock { state in
        guard !state.isRunning else { throw EtcdError(.invalidArgument, "this view is running already") }
        state.isRunning = true
      }
      defer { state.withLock { $0.isRunning = false } }
      try await ClientThread.watches.run(followAndReload)
    }

    private func followAndReload() async throws {
      while true {
        do { try await follow() } catch let error as EtcdError
          where [.compacted, .historyChanged].contains(error.code)
        {
          state.withLock { $0.confirmedAt = nil }
          let loaded = try await etcd.persistently { try await Self.load(etcd, range) }
          // A mirror that is cut off must not take the view back in time. The next attempt may reach another one.
          if loaded.staleness == nil || loaded.revision > snapshot.revision { publish { $0 = loaded } }
          if loaded.staleness != nil { try await delay(for: ClientLimits.backoff.upperBound) }
        }
      }
    }

    private func follow() async throws {
      var follower = try WatchFollower(etcd, range, for: .view)
      follower.start = .after(snapshot.revision)
      follower.observer = self
      try await follower.run { [self] events in
        publish { snapshot in
          for event in events {
            (snapshot.entries[event.key], snapshot.revision) = (event.entry, event.revision)
          }
        }
        return true
      }
    }

    private func publish(_ change: (inout Snapshot) -> Void) {
      publishing.withLock { _ in
        let (snapshot, subscribers) = state.withLock { state in
          change(&state.snapshot)
          return (state.snapshot, Array(state.subscribers.values))
        }
        // Outside the lock of the state, which a subscriber takes when it is cancelled.
        for subscriber in subscribers { subscriber.yield(snapshot) }
      }
    }

    private static func load(_ etcd: Etcd, _ range: KeyRange) async throws -> Snapshot {
      var snapshot = Snapshot()
      var pages = Pages(etcd, range, ReadOptions(limit: 500))
      do {
        while let page = try await pages.next() {
          for entry in page.entries { snapshot.entries[entry.key] = entry }
          snapshot.staleness = page.staleness ?? snapshot.staleness
        }
      } catch EtcdError.Code.compacted {
        // A single request cannot be overtaken by another compaction.
        let all = try await etcd.read(range)
        return Snapshot(entries: all.entries, revision: all.revision, staleness: all.staleness)
      }
      snapshot.revision = pages.revision ?? 0
      return snapshot
    }
  }

  /// Loads the keys that begin with a prefix, and keeps them current while `body` runs.
  ///
  /// If the view cannot continue, for example because a permission was revoked, `body` is cancelled and the error is thrown.
  @discardableResult
  public func withView<Result: Sendable>(
    prefix: some BytesConvertible, _ body: @escaping @Sendable (View) async throws -> Result
  )
    async throws -> Result
  {
    let view = try await View(self, range: .prefix(prefix))
    return try await supervise({ try await body(view) }, by: view.run)
  }
}

extension Etcd.View: WatchObserver {
  func noteStream(isOpen: Bool) { state.withLock { $0.hasWatch = isOpen } }

  func noteCurrent(asOf time: ContinuousClock.Instant) {
    if snapshot.staleness != nil { publish { $0.staleness = nil } }
    state.withLock { $0.confirmedAt = time }
  }

  func noteStaleness(_ staleness: Duration) {
    state.withLock { $0.confirmedAt = nil }
    if snapshot.staleness != staleness { publish { $0.staleness = staleness } }
  }

  /// If no key is newer than the snapshot, only deletions can be missing, and they would change the count.
  func matchesCluster(at revision: Int64) async throws -> Bool {
    let (last, count) = state.withLock { ($0.snapshot.revision, $0.snapshot.entries.count) }
    guard last < revision else { return true }
    let newer = Etcd.ReadOptions(
      revision: revision, limit: 1, keysOnly: true, modRevisions: last + 1...revision)
    let result = try await etcd.read(range, options: newer)
    return result.entries.isEmpty && result.count == count
  }
}
