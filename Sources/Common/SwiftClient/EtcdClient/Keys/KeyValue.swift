#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

extension Etcd {
  /// A key with its value and its revisions.
  public struct KeyValue: Hashable, Sendable {
    /// The key, without the prefix of the client's namespace.
    public let key: Bytes
    /// The value. It is empty if only keys were requested.
    public let value: Bytes
    /// The revision at which the key was created.
    public let createRevision: Int64
    /// The revision of the last change.
    public let modRevision: Int64
    /// The number of changes since the key was created, starting at 1.
    public let version: Int64
    /// The lease with which the key will be deleted.
    public let lease: LeaseID?
    /// The maximum age of this entry if a mirror served it during an outage, and otherwise nil.
    public let staleness: Duration?

    /// Creates an entry, for example in a test double.
    public init(
      key: some BytesConvertible, value: some BytesConvertible, createRevision: Int64 = 1,
      modRevision: Int64 = 1, version: Int64 = 1, lease: LeaseID? = nil, staleness: Duration? = nil
    ) {
      self.key = key.etcdBytes
      self.value = value.etcdBytes
      self.createRevision = createRevision
      self.modRevision = modRevision
      self.version = version
      self.lease = lease
      self.staleness = staleness
    }

    init(_ pair: Mvccpb_KeyValue, in keySpace: KeySpace, staleness: Duration? = nil) {
      key = keySpace.decode(pair.key)
      value = Bytes(pair.value)
      createRevision = pair.createRevision
      modRevision = pair.modRevision
      version = pair.version
      lease = pair.lease == 0 ? nil : LeaseID(rawValue: pair.lease)
      self.staleness = staleness
    }

    /// Decodes the value from JSON.
    public func decode<Value: Decodable>(as type: Value.Type = Value.self) throws -> Value {
      do { return try JSONDecoder().decode(type, from: value.data) } catch {
        throw EtcdError(.invalidData, "the value of \"\(key)\" is not a \(type) in JSON: \(error)")
      }
    }
  }

  /// The result of a read.
  public struct ReadResult: Sendable {
    /// The keys that were found.
    public let entries: [KeyValue]
    /// The number of keys in the range, regardless of the limit and the revision filters.
    public let count: Int
    /// Whether a positive limit has cut off further keys.
    public let hasMore: Bool
    /// The cluster's revision when it served the read.
    public let revision: Int64
    /// The maximum age of the result if a mirror served it during an outage, and otherwise nil.
    public let staleness: Duration?

    /// Creates a result, for example in a test double.
    public init(
      entries: [KeyValue], count: Int? = nil, hasMore: Bool = false, revision: Int64, staleness: Duration? = nil
    ) {
      self.entries = entries
      self.count = count ?? entries.count
      self.hasMore = hasMore
      self.revision = revision
      self.staleness = staleness
    }

    /// - Parameter header: of the whole transaction, if the read is part of one.
    init(_ response: Etcdserverpb_RangeResponse, header: Etcdserverpb_ResponseHeader, in keySpace: KeySpace) {
      entries = response.kvs.map { KeyValue($0, in: keySpace, staleness: header.staleness) }
      count = Int(clamping: response.count)
      hasMore = response.more
      revision = header.revision
      staleness = header.staleness
    }
  }

  /// The result of a put or a deletion.
  public struct WriteResult: Sendable {
    /// The cluster's revision after the write.
    public let revision: Int64
    /// The number of keys that were written or deleted.
    public let count: Int
    /// The entries as they were before the write, if `returnsPrevious` was set.
    public let previous: [KeyValue]

    /// Creates a result, for example in a test double.
    public init(revision: Int64, count: Int = 1, previous: [KeyValue] = []) {
      self.revision = revision
      self.count = count
      self.previous = previous
    }

    init(_ response: Etcdserverpb_PutResponse, revision: Int64, in keySpace: KeySpace) {
      self.revision = revision
      count = 1
      previous = response.hasPrevKv ? [KeyValue(response.prevKv, in: keySpace)] : []
    }

    init(_ response: Etcdserverpb_DeleteRangeResponse, revision: Int64, in keySpace: KeySpace) {
      self.revision = revision
      count = Int(clamping: response.deleted)
      previous = response.prevKvs.map { KeyValue($0, in: keySpace) }
    }
  }
}

extension Etcdserverpb_ResponseHeader {
  var staleness: Duration? { staleSeconds == 0 ? nil : .seconds(staleSeconds) }
}
