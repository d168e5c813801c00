import Config
import StateMachine
import Storage
import Wire

/// The result of `etcdutl hashkv`: what a member with this store replies to HashKV.
struct FileHash {
  var hash: UInt32
  var revision: Int64
  var compactRevision: Int64

  static let header = ["hash", "hash revision", "compact revision"]
  var row: [String] { [String(hash), String(revision), String(compactRevision)] }
}

extension Command {
  /// As etcd 3.6: etcdutl/etcdutl/hashkv_command.go.
  static let hashKV = Command(
    use: "hashkv <filename>", short: "Prints the KV history hash of a given file",
    flags: [.integer("rev", "maximum revision to hash (default: latest revision)")]
  ) { invocation throws(Failure) in
    guard invocation.arguments.count == 1 else {
      throw Failure(.error, "accepts 1 arg(s), received \(invocation.arguments.count)")
    }
    let printer = try invocation.printer()
    try printer.fileHash(try hash(invocation.arguments[0].text, at: invocation.flags.integer("rev")))
  }
}

private func hash(_ path: String, at revision: Int64) throws(Failure) -> FileHash {
  let backend: ImageBackend
  do throws(SnapshotError) { backend = try ImageBackend(SnapshotFile(path: path)) } catch {
    throw Failure(.error, error.description)
  }
  let store = Store(backend: backend, leases: Lessor(backend: backend, options: LessorOptions()))
  do throws(RPCStatus) {
    let hash = try HashComputation(store: store, revision: revision, isFile: true).finish()
    return FileHash(hash: hash.hash, revision: hash.hashRevision, compactRevision: hash.compactRevision)
  } catch { throw Failure(.error, error.message.replacing("etcdserver: ", with: "", maxReplacements: 1)) }
}
