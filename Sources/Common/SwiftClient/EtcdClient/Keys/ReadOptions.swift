extension Etcd {
  /// What a read returns, and how current it must be.
  public struct ReadOptions: Sendable {
    /// The property by which entries are sorted.
    public enum SortKey: Sendable {
      /// The key, bytewise.
      case key
      /// The value, bytewise.
      case value
      /// The number of changes.
      case version
      /// The revision of the creation.
      case createRevision
      /// The revision of the last change.
      case modRevision
    }

    /// Reads the keys as they were at this revision.
    public var revision: Int64?
    /// The largest number of entries to return. With 0, only the count is returned.
    public var limit: Int?
    /// The order of the entries.
    public var sortedBy: SortKey
    /// Reverses the order.
    public var descending: Bool
    /// Omits the values.
    public var keysOnly: Bool
    /// Lets a member reply from its own copy, without a quorum. The result may be stale.
    public var serializable: Bool
    /// Returns only keys that were created at these revisions.
    public var createRevisions: ClosedRange<Int64>?
    /// Returns only keys that were last changed at these revisions.
    public var modRevisions: ClosedRange<Int64>?

    /// Creates options. The defaults give a linearizable read of the whole range, ordered by key.
    public init(
      revision: Int64? = nil, limit: Int? = nil, sortedBy: SortKey = .key, descending: Bool = false,
      keysOnly: Bool = false,
      serializable: Bool = false, createRevisions: ClosedRange<Int64>? = nil,
      modRevisions: ClosedRange<Int64>? = nil
    ) {
      self.revision = revision
      self.limit = limit
      self.sortedBy = sortedBy
      self.descending = descending
      self.keysOnly = keysOnly
      self.serializable = serializable
      self.createRevisions = createRevisions
      self.modRevisions = modRevisions
    }

    func request(for range: KeyRange, in keySpace: KeySpace) throws(EtcdError) -> Etcdserverpb_RangeRequest {
      // etcd takes zero and negative numbers for "no limit", which is rarely what a computed argument means.
      guard revision ?? 1 > 0, limit ?? 0 >= 0, createRevisions?.upperBound ?? 1 > 0,
        modRevisions?.upperBound ?? 1 > 0
      else {
        throw EtcdError(.invalidArgument, "a revision must be positive, and a limit must not be negative")
      }
      var request = Etcdserverpb_RangeRequest()
      (request.key, request.rangeEnd) = try keySpace.encode(range)
      (request.revision, request.limit, request.countOnly) = (revision ?? 0, Int64(limit ?? 0), limit == 0)
      (request.keysOnly, request.serializable) = (keysOnly, serializable)
      (request.minCreateRevision, request.maxCreateRevision) = (
        createRevisions?.lowerBound ?? 0, createRevisions?.upperBound ?? 0
      )
      (request.minModRevision, request.maxModRevision) = (
        modRevisions?.lowerBound ?? 0, modRevisions?.upperBound ?? 0
      )
      // With an explicit order, Go etcd reads the whole range before it applies the limit.
      request.sortOrder = descending ? .descend : sortedBy == .key ? .none : .ascend
      request.sortTarget =
        switch sortedBy {
        case .key: .key
        case .value: .value
        case .version: .version
        case .createRevision: .create
        case .modRevision: .mod
        }
      return request
    }
  }
}
