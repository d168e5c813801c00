extension Etcd {
  /// A change to one key.
  public struct Event: Hashable, Sendable {
    /// The key that has changed.
    public let key: Bytes
    /// The revision of the change. The changes of one transaction share their revision.
    public let revision: Int64
    /// The new entry, or nil if the key was deleted.
    public let entry: KeyValue?
    /// The entry before the change, if it was requested, existed, and has not been compacted.
    public let previous: KeyValue?
    /// Whether this is the watch's last event of its revision. After such an event, a new watch can continue from `revision + 1`.
    public let isLastOfRevision: Bool

    /// Creates an event, for example in a test double.
    public init(
      key: some BytesConvertible, revision: Int64, entry: KeyValue?, previous: KeyValue? = nil,
      isLastOfRevision: Bool = true
    ) {
      self.key = key.etcdBytes
      self.revision = revision
      self.entry = entry
      self.previous = previous
      self.isLastOfRevision = isLastOfRevision
    }

    init(_ event: Mvccpb_Event, isLastOfRevision: Bool, in keySpace: KeySpace) {
      key = keySpace.decode(event.kv.key)
      revision = event.kv.modRevision
      entry = event.type == .delete ? nil : KeyValue(event.kv, in: keySpace)
      previous = event.hasPrevKv ? KeyValue(event.prevKv, in: keySpace) : nil
      self.isLastOfRevision = isLastOfRevision
    }
  }

  /// The kinds of changes that a watch delivers.
  public enum EventFilter: Sendable {
    /// Puts and deletions.
    case all
    /// Only puts.
    case puts
    /// Only deletions.
    case deletions
  }

  /// Watches one key, as ``watch(range:from:only:includesPrevious:)`` does.
  public func watch(
    _ key: some BytesConvertible, from revision: Int64? = nil, only filter: EventFilter = .all,
    includesPrevious: Bool = false
  )
    async throws -> some AsyncSequence<Event, any Error> & Sendable
  {
    try await feed(.key(key), from: revision, only: filter, includesPrevious: includesPrevious)
  }

  /// Watches the keys that begin with a prefix, as ``watch(range:from:only:includesPrevious:)`` does.
  public func watch(
    prefix: some BytesConvertible, from revision: Int64? = nil, only filter: EventFilter = .all,
    includesPrevious: Bool = false
  )
    async throws -> some AsyncSequence<Event, any Error> & Sendable
  {
    try await feed(.prefix(prefix), from: revision, only: filter, includesPrevious: includesPrevious)
  }

  /// Returns every change to a range, in order and exactly once.
  ///
  /// The sequence has every change made after this method returns, even if you begin to iterate later. It resumes after failures of
  /// members and connections, however long they last, and stops when you leave the loop. It throws ``EtcdError/Code/compacted`` or
  /// ``EtcdError/Code/historyChanged`` if it cannot continue without a gap. A ``View`` handles both for you.
  ///
  /// - Parameters:
  ///   - range: The keys to watch.
  ///   - revision: The revision of the first change to deliver. By default, the next one. A later revision than that throws
  ///     ``EtcdError/Code/historyChanged``, because a saved revision can be in the future only after a restore.
  ///   - filter: The kinds of changes to deliver.
  ///   - includesPrevious: Whether events include the entry before the change.
  /// - Returns: An endless sequence. Each iteration of it starts at the same revision.
  public func watch(
    range: KeyRange, from revision: Int64? = nil, only filter: EventFilter = .all,
    includesPrevious: Bool = false
  )
    async throws -> some AsyncSequence<Event, any Error> & Sendable
  {
    try await feed(range, from: revision, only: filter, includesPrevious: includesPrevious)
  }

  private func feed(_ range: KeyRange, from revision: Int64?, only filter: EventFilter, includesPrevious: Bool)
    async throws -> Feed<Event>
  {
    guard revision ?? 1 > 0 else { throw EtcdError(.invalidArgument, "a revision must be positive") }
    var follower = try WatchFollower(self, range, for: .watch, only: filter, includesPrevious: includesPrevious)
    try await follower.begin(at: revision)
    return Feed { [follower] send in
      try await follower.run { events in
        await send(events)
        return true
      }
    }
  }
}
