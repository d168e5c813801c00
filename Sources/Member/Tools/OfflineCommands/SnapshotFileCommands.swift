import EtcdBackend
import EtcdBase
import EtcdCLI
import EtcdChecksums
import EtcdConfig
import EtcdDisk
import EtcdPlatform
import EtcdStoreFiles
import EtcdWire
import Glibc

// Commands on snapshot files, of `etcdctl` and `etcdutl`. As etcd 3.4: etcdctl/ctlv3/command/snapshot_command.go.

extension Command {
  package static let snapshotRestore: Command = Command(
    use: "restore <filename> [options]",
    short: "Restores an etcd member snapshot to an etcd directory",
    flags: [
      .text("data-dir", "Path to the data directory"),
      .text("wal-dir", "Path to the WAL directory (use --data-dir if none given)"),
      .text(
        "initial-cluster", "Initial cluster configuration for restore bootstrap",
        default: "default=http://localhost:2380"),
      .text(
        "initial-cluster-token",
        "Initial cluster token for the etcd cluster during restore bootstrap", default: "etcd-cluster"
      ),
      .text(
        "initial-advertise-peer-urls",
        "List of this member's peer URLs to advertise to the rest of the cluster",
        default: "http://localhost:2380"),
      .text("name", "Human-readable name for this member", default: "default"),
      .bool(
        "skip-hash-check",
        "Ignore snapshot integrity hash value (required if copied from data directory)"),
      .bool(
        "salvage",
        "The file is a member's store, possibly damaged: restore what passes its checksums, and list what was dropped"
      ),
      .integer(
        "bump-revision",
        "Amount to add to the latest revision, so that no revision is reused. 0 keeps the revision, as Go etcd does (default: 1000000000, or more with --from)"
      ),
      .bool(
        "mark-compacted",
        "Mark everything up to the bumped revision as compacted (default: true, unless --bump-revision is 0)"),
      .integer("initial-memory-map-size", "Has no effect: the store is not bbolt"),
      .text(
        "from",
        "Restore from a continuous backup (--backup-dir) instead of a snapshot file: a directory or s3://BUCKET/PREFIX"
      ),
      .text(
        "at",
        "With --from: the point in time to restore, such as 2026-12-01T03:00:00Z (default: the latest state)"),
      .integer("revision", "With --from: the revision to restore, instead of a point in time"),
      .text(
        "history",
        "With --from: the system or timeline to restore, as `backup list` shows it (default: the most recently active timeline)"
      ),
    ] + Command.backupFlags, run: restore)

  package static let snapshotStatus: Command = Command(
    use: "status <filename>", short: "Gets backend snapshot status of a given file",
    long:
      "When --write-out is set to simple, this command prints out comma-separated status lists for each "
      + "endpoint.\nThe items in the lists are hash, revision, total keys, total size.", run: status)
}

private func status(_ invocation: Invocation) throws(Failure) {
  let path = try invocation.expectArguments(1, "snapshot status requires exactly one argument")[0]
  let printer = try invocation.printer()
  if access(path, F_OK) != 0 { throw Failure(.error, "stat \(path): \(systemText(errno))") }
  let (status, v2): (SnapshotStatus, V2TreeCopy?) = try Failure.describing {
    let file = try SnapshotFile(path: path)
    // etcd 3.4 checks only the pages, which misses a changed byte in a value.
    if file.hasDigest { try file.checkDigest() }
    var status: SnapshotStatus = try file.status()
    if printer.version == .v37 {
      status.totalKeys = try liveKeys(file.image).count
      status.storageVersion = status.storageVersion ?? ""
    }
    return (status, try file.v2Tree())
  }
  try print(status, printer)
  if let v2 {
    // On standard error, because programs parse the output.
    LogLines.info(
      "snapshot/status", "keys of the v2 API are in the file", [("v2-keys", "\(v2.keyCount)")])
  }
}

/// The keys at the newest revision. As etcd 3.7: etcdutl/snapshot/v3_snapshot.go, Status.
func liveKeys(_ image: any StoreImage) throws -> Set<Bytes> {
  guard let place: Int = image.bucketNames.firstIndex(of: Bucket.key.name.bytes) else { return [] }
  var keys: Set<Bytes> = []
  var damage: Failure?
  try image.forEachPair(in: place, after: nil) { name, value in
    guard let row = RevisionKey.decode(name), let pair = try? KeyValue(decoding: value) else {
      damage = Failure(.error, "cannot decode the row \(goQuoted(Bytes(name))) of the key bucket")
      return false
    }
    if row.isTombstone { keys.remove(pair.key) } else { keys.insert(pair.key) }
    return true
  }
  if let damage { throw damage }
  return keys
}

private func print(_ status: SnapshotStatus, _ printer: Printer) throws(Failure) {
  let (hash, revision, keys, bytes) = (status.hash, status.revision, status.totalKeys, status.totalBytes)
  let json: JSONValue = JSONValue([
    "hash": .integer(hash), "revision": .integer(revision), "totalKey": .integer(keys),
    "totalSize": .integer(bytes), "version": status.storageVersion.map { .string($0) },
  ])
  let version: [String] = status.storageVersion.map { [$0] } ?? []
  try printer.show(
    ["hash", "revision", "total keys", "total size"] + version.map { _ in "version" },
    [[String(hash, radix: 16), "\(revision)", "\(keys)", sizeText(bytes)] + version],
    fields: fieldLines(["Hash": hash, "Revision": revision, "Keys": keys, "Size": bytes])
      + version.map { fieldLines(["Version": $0]) }.joined(),
    json: json.serialized())
}

private func restore(_ invocation: Invocation) throws(Failure) {
  if invocation.flags.isChanged("initial-memory-map-size") {
    Output.errorLine("--initial-memory-map-size is ignored: the store is not bbolt")
  }
  if invocation.flags.isChanged("from"), invocation.flags.bool("salvage") {
    throw .badArguments("--salvage needs the file of a store, and cannot be used with --from")
  }
  if invocation.flags.isChanged("from") { return try MomentRestore(invocation).run() }
  for flag in ["at", "revision", "history"] where invocation.flags.isChanged(flag) {
    throw .badArguments(
      "--\(flag) needs the place of the backups: --from DIRECTORY or --from s3://BUCKET/PREFIX")
  }
  let path = try invocation.expectArguments(1, "snapshot restore requires exactly one argument")[0]
  try invocation.refuseEncryption(ofFile: path)
  guard invocation.flags.bool("salvage") else { return try Restore(path: path, invocation.flags).run() }
  try Restore(path: path, invocation.flags).refuseUsedDirectories()
  let salvaged: SalvagedStore = try Failure.describing { try SalvagedStore(copyOf: path) }
  defer { withExtendedLifetime(salvaged) {} }
  let member = parentPath(of: parentPath(of: path))
  var source = salvaged.path
  // The `Restorer` of a member knows where a separate WAL is.
  let isCopy: Bool = lastPart(of: parentPath(of: member)).hasPrefix("removed.")
  if let wal = ProcessEnvironment["MEMBER_RESTORE_WAL"] ?? (isCopy ? member + "/wal" : nil) {
    do { source = try salvaged.complete(from: DataDirectory(parentPath(of: member), wal: wal)) } catch {
      Output.errorLine(
        "Warning: the WAL of the copy cannot be replayed, so the result lacks its v2 keys and may lack its last writes: \(error)"
      )
    }
  }
  var restore = try Restore(path: source, invocation.flags)
  // Offline, only some members of the new cluster might find this file, and all must derive the same history.
  if restore.firstRevision != nil {
    restore.sourceHistory = HistoryFile(localDisk.value, member: member).history
  }
  try restore.run()
}
