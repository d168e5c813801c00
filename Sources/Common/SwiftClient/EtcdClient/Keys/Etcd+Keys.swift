import SwiftProtobuf

#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

extension Etcd {
  /// Returns a key, or nil if it does not exist.
  public func get(_ key: some BytesConvertible, options: ReadOptions = ReadOptions()) async throws -> KeyValue?
  {
    try await read(.key(key), options: options).entries.first
  }

  /// Returns the value of a key, decoded from JSON, or nil if the key does not exist.
  public func get<Value: Decodable>(_ key: some BytesConvertible, as type: Value.Type) async throws -> Value? {
    try await get(key)?.decode(as: type)
  }

  /// Reads a range in one request. For a range that may be large, use ``list(_:revision:pageSize:keysOnly:)``.
  public func read(_ range: KeyRange, options: ReadOptions = ReadOptions()) async throws -> ReadResult {
    let request = try options.request(for: range, in: keySpace)
    let (response, connection) = try await caller.perform(RPCs.range, request, in: lane, timeout: timeout) {
      (try await $0.single(), $0.stream.connection)
    }
    if response.header.staleness != nil {
      caller.revisions.seekCurrentData(self, key: request.key, insteadOf: connection)
    }
    return ReadResult(response, header: response.header, in: keySpace)
  }

  /// Sets the value of a key.
  ///
  /// - Parameters:
  ///   - key: The key.
  ///   - value: Its new value.
  ///   - lease: The lease with which the key is deleted. With nil, the key is detached from any lease that it had.
  ///   - returnsPrevious: Whether the result includes the entry that was replaced.
  /// - Returns: The revision of the write.
  @discardableResult
  public func put(
    _ key: some BytesConvertible, _ value: some BytesConvertible, lease: LeaseID? = nil,
    returnsPrevious: Bool = false
  ) async throws -> WriteResult {
    var request = Etcdserverpb_PutRequest()
    request.key = try keySpace.encode(key.etcdBytes)
    (request.value, request.lease, request.prevKv) = (
      value.etcdBytes.data, lease?.rawValue ?? 0, returnsPrevious
    )
    let response = try await call(RPCs.put, request)
    return WriteResult(response, revision: response.header.revision, in: keySpace)
  }

  /// Sets the value of a key to the JSON encoding of `value`.
  @discardableResult
  public func put(_ key: some BytesConvertible, json value: some Encodable, lease: LeaseID? = nil) async throws
    -> WriteResult
  {
    try await put(key, Bytes(json: value), lease: lease)
  }

  /// Deletes a key. It is no error if the key does not exist.
  @discardableResult
  public func delete(_ key: some BytesConvertible, returnsPrevious: Bool = false) async throws -> WriteResult {
    try await delete(range: .key(key), returnsPrevious: returnsPrevious)
  }

  /// Deletes the keys that begin with a prefix. An empty prefix is refused: to delete everything, pass ``KeyRange/all`` as the range.
  @discardableResult
  public func delete(prefix: some BytesConvertible, returnsPrevious: Bool = false) async throws -> WriteResult {
    guard !prefix.etcdBytes.data.isEmpty else {
      throw EtcdError(
        .invalidArgument, "an empty prefix would delete every key; use delete(range: .all) if that is intended")
    }
    return try await delete(range: .prefix(prefix), returnsPrevious: returnsPrevious)
  }

  /// Deletes a range of keys in one revision.
  @discardableResult
  public func delete(range: KeyRange, returnsPrevious: Bool = false) async throws -> WriteResult {
    var request = Etcdserverpb_DeleteRangeRequest()
    (request.key, request.rangeEnd) = try keySpace.encode(range)
    request.prevKv = returnsPrevious
    let response = try await call(RPCs.delete, request)
    return WriteResult(response, revision: response.header.revision, in: keySpace)
  }

  /// Discards the history before a revision, in the whole cluster.
  ///
  /// - Parameters:
  ///   - revision: The oldest revision that stays readable.
  ///   - waitsForRemoval: Whether to return only after the member has removed the old rows from its store.
  public func compact(to revision: Int64, waitsForRemoval: Bool = false) async throws {
    guard revision > 0 else { throw EtcdError(.invalidArgument, "a revision must be positive") }
    let rpc = RPC<Etcdserverpb_CompactionRequest, Etcdserverpb_CompactionResponse>("KV", "Compact", .write)
    try await call(rpc, .with { ($0.revision, $0.physical) = (revision, waitsForRemoval) })
  }
}
