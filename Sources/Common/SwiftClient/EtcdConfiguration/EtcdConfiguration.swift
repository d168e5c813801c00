// EtcdConfiguration: a provider for swift-configuration that follows a prefix.
//
// It is a product of its own, so that applications without swift-configuration do not build it.
public import Configuration
public import EtcdClient

/// Provides the keys under a prefix as configuration, and follows their changes.
///
/// With the prefix `/app/`, the configuration key `http.timeout` is the etcd key `/app/http/timeout`. Values are text: numbers in decimal,
/// `true` or `false`, and arrays with commas between their elements. Bytes are used as they are stored, but in Base64 within an array.
///
/// Reads are served from memory, so they keep working during an outage. Run ``view`` to receive changes.
public struct EtcdProvider: ConfigProvider {
  /// The local copy of the prefix. Call its `run()`, or add it to a service group as an `EtcdViewService`.
  public let view: Etcd.View
  private let etcd: Etcd
  private let mapping: KeyMapping

  /// Loads the keys under a prefix.
  ///
  /// - Parameters:
  ///   - etcd: The client.
  ///   - prefix: The prefix, usually ending in a slash.
  ///   - secrets: The etcd keys whose values must not appear in logs.
  public init(_ etcd: Etcd, prefix: String, secrets: SecretsSpecifier<String, String> = .none) async throws {
    self.etcd = etcd
    mapping = KeyMapping(prefix: prefix, secrets: secrets)
    view = try await Etcd.View(etcd, range: .prefix(prefix))
  }

  /// The name in access logs and errors.
  public var providerName: String { mapping.providerName }

  /// Returns a value from the local copy.
  public func value(forKey key: AbsoluteConfigKey, type: ConfigType) throws -> LookupResult {
    try snapshot().value(forKey: key, type: type)
  }

  /// Reads a value from the cluster.
  public func fetchValue(forKey key: AbsoluteConfigKey, type: ConfigType) async throws -> LookupResult {
    try mapping.lookup(key, type, entry: try await etcd.get(mapping.encode(key)))
  }

  /// Passes the current value and its changes to `updatesHandler`.
  nonisolated(nonsending) public func watchValue<Return: ~Copyable>(
    forKey key: AbsoluteConfigKey, type: ConfigType,
    updatesHandler:
      nonisolated(nonsending) (ConfigUpdatesAsyncSequence<Result<LookupResult, any Error>, Never>) async throws
      -> Return
  ) async throws -> Return {
    let entries = EntryChanges(view: view, key: mapping.encode(key))
    return try await updatesHandler(
      ConfigUpdatesAsyncSequence(
        entries.map { [mapping] entry in Result { try mapping.lookup(key, type, entry: entry) } }))
  }

  /// Returns all values at one revision.
  public func snapshot() -> any ConfigSnapshot { PrefixSnapshot(keys: view.snapshot, mapping: mapping) }

  /// Passes the current snapshot and later ones to `updatesHandler`.
  nonisolated(nonsending) public func watchSnapshot<Return: ~Copyable>(
    updatesHandler:
      nonisolated(nonsending) (ConfigUpdatesAsyncSequence<any ConfigSnapshot, Never>) async throws -> Return
  ) async throws -> Return {
    try await updatesHandler(
      ConfigUpdatesAsyncSequence(
        view.updates.map { [mapping] in PrefixSnapshot(keys: $0, mapping: mapping) as any ConfigSnapshot }))
  }
}

private struct PrefixSnapshot: ConfigSnapshot {
  let keys: Etcd.Snapshot
  let mapping: KeyMapping

  var providerName: String { mapping.providerName }

  func value(forKey key: AbsoluteConfigKey, type: ConfigType) throws -> LookupResult {
    try mapping.lookup(key, type, entry: keys[mapping.encode(key)])
  }
}

/// The entry of one key, whenever its value differs from the one before.
private struct EntryChanges: AsyncSequence, Sendable {
  struct AsyncIterator: AsyncIteratorProtocol {
    var snapshots: AsyncStream<Etcd.Snapshot>.Iterator
    let key: String
    var last: Etcd.Bytes??

    mutating func next() async -> Etcd.KeyValue?? {
      while let snapshot = await snapshots.next() {
        let entry = snapshot[key]
        guard last != .some(entry?.value) else { continue }
        last = .some(entry?.value)
        return .some(entry)
      }
      return nil
    }
  }

  let view: Etcd.View
  let key: String

  func makeAsyncIterator() -> AsyncIterator {
    AsyncIterator(snapshots: view.updates.makeAsyncIterator(), key: key)
  }
}
