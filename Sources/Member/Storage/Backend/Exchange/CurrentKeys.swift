/// The newest state of a store's keys, as the source of a snapshot file. The key bucket has one row for each key.
package protocol CurrentKeys: BoltSource {
  /// Reads all rows of the backend, which must not change afterwards.
  init(of backend: any Backend)
  var keyCount: Int { get }
  var revision: Int64 { get }
}
