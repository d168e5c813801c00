import EtcdBackend
import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdMVCC
import EtcdStoreFiles
import EtcdWire

extension Command {
  /// Prints what a member with this store replies to HashKV. As etcd 3.6: etcdutl/etcdutl/hashkv_command.go.
  static let hashKV = Command(
    use: "hashkv <filename>", short: "Prints the KV history hash of a given file",
    flags: [.integer("rev", "maximum revision to hash (default: latest revision)")]
  ) { invocation throws(Failure) in
    guard invocation.arguments.count == 1 else {
      throw Failure(.error, "accepts 1 arg(s), received \(invocation.arguments.count)")
    }
    let printer = try invocation.printer()
    let path: String = invocation.arguments[0].text
    invocation.waitUntilUnlocked(path)
    let found: KVHash = try fileHash(path, at: invocation.flags.integer("rev"))
    let (hash, revision, compacted) = (found.hash, found.hashRevision, found.compactRevision)
    let json: JSONValue = JSONValue([
      "hash": .integer(hash), "hashRevision": .integer(revision), "compactRevision": .integer(compacted),
    ])
    try printer.show(
      ["hash", "hash revision", "compact revision"], [["\(hash)", "\(revision)", "\(compacted)"]],
      fields: fieldLines(["Hash": hash, "Hash revision": revision, "Compact revision": compacted]),
      json: json.serialized())
  }
}

private func fileHash(_ path: String, at revision: Int64) throws(Failure) -> KVHash {
  let backend: ImageBackend = try Failure.describing { try ImageBackend(SnapshotFile(path: path)) }
  let store = Store(backend: backend, leases: Lessor(backend: backend, options: LessorOptions()))
  do throws(RPCStatus) {
    return try HashComputation(store: store, revision: revision, allowsCompacted: true).finish()
  } catch { throw Failure(.error, error.message.replacing("etcdserver: ", with: "", maxReplacements: 1)) }
}
