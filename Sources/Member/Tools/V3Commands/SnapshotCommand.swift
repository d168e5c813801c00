import EtcdBackend
import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdOfflineCommands
import EtcdPlatform
import EtcdStoreFiles
import EtcdV3Support
import EtcdWire
import Glibc

// snapshot save. As etcd 3.4: etcdctl/ctlv3/command/snapshot_command.go and clientv3/snapshot.

extension Command {
  static let snapshot: Command = Command(
    use: "snapshot <subcommand>", short: "Manages etcd node snapshots",
    commands: [
      Command(
        use: "save <filename>", short: "Stores an etcd node backend snapshot to a given file",
        flags: [
          .text(
            "consistency",
            "Linearizable(l) contains all acknowledged writes; Serializable(s) needs no quorum, but may be stale",
            default: "l")
        ], run: save),
      .snapshotRestore, .snapshotStatus,
    ])
}

private func save(_ invocation: Invocation) throws(Failure) {
  let path = try invocation.expectArguments(1, "snapshot save expects one argument")[0]
  let endpoints = try invocation.endpoints()
  let printer = try invocation.printer()
  let allowsStale: Bool = try KeyQueries.isSerializable(invocation.flags)
  guard endpoints.count == 1 else {
    throw Failure(
      .interrupted,
      "snapshot must be requested to one selected node, not multiple [\(endpoints.joined(separator: " "))]")
  }
  // The error says why a snapshot is refused.
  invocation.logsFailedAttempts = false
  let client: Client
  do throws(Failure) { client = try invocation.client() } catch {
    throw error.code == .badConnection ? Failure(.interrupted, error.text) : error
  }
  if path == "-" {
    guard isatty(STDOUT_FILENO) == 0 else {
      throw .badArguments(
        "a snapshot is not written to a terminal. Redirect the output, and use `kubectl exec` without -t")
    }
    let required: Int64 = allowsStale ? 0 : try currentRevision(invocation)
    let download = Download(to: STDOUT_FILENO, named: "standard output")
    try download.receive(invocation, client)
    return try download.finish(requiring: required)
  }
  let part = path + ".part"
  let descriptor = Glibc.open(part, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
  guard descriptor >= 0 else {
    throw Failure(.interrupted, "could not open \(part) (open \(part): \(systemText(errno)))")
  }
  defer {
    close(descriptor)
    unlink(part)
  }
  let log: (String, [(String, String)]) -> Void = { LogLines.info("snapshot/save", $0, $1) }
  log("created temporary db file", [("path", part)])
  let start = invocation.loop.now
  log("fetching snapshot", [("endpoint", endpoints[0])])
  let required: Int64 = allowsStale ? 0 : try currentRevision(invocation)
  var download = Download(to: descriptor, named: part)
  try download.receive(invocation, client)
  for _ in 1..<Limits.Etcdctl.snapshotAttempts where download.revision < required {
    guard ftruncate(descriptor, 0) == 0, lseek(descriptor, 0, SEEK_SET) == 0 else {
      throw Failure(.interrupted, "truncate \(part): \(systemText(errno))")
    }
    download = Download(to: descriptor, named: part)
    try download.receive(invocation, client)
  }
  try download.finish(requiring: required)
  guard rename(part, path) == 0 else {
    throw Failure(.interrupted, "could not rename \(part) to \(path) (\(systemText(errno)))")
  }
  try makeDurable(path)
  let took = GoDuration.text(invocation.loop.now - start)
  log(
    "fetched snapshot",
    [("endpoint", endpoints[0]), ("size", sizeText(Int64(download.size))), ("took", took)])
  // Counted for the operator: the snapshot of a Go member contains no v2 keys.
  let v2Keys: Int = (try? SnapshotFile(path: path).v2Tree())?.keyCount ?? 0
  log("saved", [("path", path), ("v2-keys", "\(v2Keys)")])
  Output.line("Snapshot saved at \(path)")
  if printer.version == .v37, !download.serverVersion.isEmpty {
    Output.line("Server version \(download.serverVersion)")
  }
}

/// Waits until the endpoint has applied all acknowledged writes, and returns its revision then.
///
/// The Snapshot RPC sends whatever a member has. A proxy can send that call to another member than this read, so the snapshot must also
/// be compared with the revision.
private func currentRevision(_ invocation: Invocation) throws(Failure) -> Int64 {
  func status() throws(Failure) -> StatusResponse {
    try invocation.reply(EtcdRPC.status, StatusRequest(), code: .interrupted, isTimed: false)
  }
  // Like the download, this waits for an endpoint that is still starting.
  guard try !status().isLearner else {
    // A learner refuses linearizable reads over gRPC, but makes one for this check. After `healthTimeout`, the check also passes if the
    // read only waits for a slow disk.
    let pages = try invocation.fetch(
      "/readyz/linearizable_read", from: invocation.endpoints(), timeout: Limits.Page.healthTimeout)
    guard case .answered? = pages.first?.body else {
      throw staleSnapshot("the member is a learner, and did not pass the check /readyz/linearizable_read")
    }
    return try status().header?.revision ?? 0
  }
  // A leasing proxy answers reads of a single key from its cache, but forwards ranges.
  let query = RangeRequest(key: [0], rangeEnd: [0, 0], countOnly: true)
  switch try invocation.call(EtcdRPC.range, query, deadline: invocation.deadline) {
  case .success(let reply):
    guard let header: ResponseHeader = reply.header, header.staleSeconds == 0 else {
      throw staleSnapshot("the endpoint is a mirror that cannot reach a quorum")
    }
    return header.revision
  case .failure(let failure):
    let isRefused: Bool =
      failure.means(.permissionDenied) || failure.means(.userEmpty) || failure.means(.notSupportedForWitness)
    throw isRefused ? Failure(.interrupted, failure.explained) : staleSnapshot(failure.explained)
  }
}

private func staleSnapshot(_ reason: String) -> Failure {
  Failure(
    .interrupted,
    "cannot confirm that the snapshot is current: \(reason)\n  Save it from a voting member that has a quorum. To save this endpoint's "
      + "state anyway, which may lack acknowledged writes, add --consistency=s")
}

/// Writes a snapshot to a file or a pipe, and verifies its SHA-256.
private final class Download {
  private static let digestBytes: Int = 32

  private let name: String
  private(set) var size = 0
  private(set) var serverVersion: String = ""
  private let descriptor: Int32
  private var problem: String?
  private let progress = Progress()
  private let digest: Digest256 = Digest256()
  private var scanner: BoltRevisionScanner = BoltRevisionScanner()
  /// The last bytes received. They are written only once they have proved to be the digest, so a reader can tell that a stream has failed.
  private var tail: Bytes = []

  init(to descriptor: Int32, named name: String) {
    self.descriptor = descriptor
    self.name = name
  }

  var revision: Int64 { scanner.revision }

  /// Writes everything but the checksum.
  func receive(_ invocation: Invocation, _ client: Client) throws(Failure) {
    try fetch(invocation, client, invocation.longDeadline)
    guard size % 512 == Self.digestBytes else {
      throw Failure(.interrupted, "sha256 checksum not found [bytes: \(size)]")
    }
    guard digest.finish() == tail else {
      throw Failure(.interrupted, "the snapshot does not match its sha256 checksum")
    }
  }

  /// Completes the snapshot with its checksum, unless it is older than `required`.
  func finish(requiring required: Int64) throws(Failure) {
    guard revision >= required else {
      throw staleSnapshot("it has revision \(revision), but the cluster has reached \(required)")
    }
    write(tail)
    if let problem { throw Failure(.interrupted, problem) }
    // A pipe does not support fsync.
    guard fsync(descriptor) == 0 || errno == EINVAL && descriptor == STDOUT_FILENO else {
      throw Failure(.interrupted, "fsync \(name): \(systemText(errno))")
    }
  }

  /// Receives the snapshot. Tries again while no data has arrived and the member is only unavailable.
  private func fetch(_ invocation: Invocation, _ client: Client, _ deadline: Instant?) throws(Failure) {
    while true {
      let failure = invocation.loop.wait { (done: @escaping (RPCFailure?) -> Void) in
        let stream = client.open(
          EtcdRPC.snapshot, RPCOptions(deadline: deadline),
          onMessage: { [self] in append($0, at: invocation.loop.now) },
          onEnd: done)
        stream.send(SnapshotRequest())
        stream.finish()
      }
      progress.clear()
      if let problem { throw Failure(.interrupted, problem) }
      guard let failure else { return }
      guard size == 0, failure.status.code == .unavailable, !failure.isPastDeadline else {
        throw Failure(.interrupted, failure.explained)
      }
    }
  }

  private func append(_ message: ByteSpan, at now: Instant) {
    guard problem == nil else { return }
    guard let reply = try? SnapshotResponse(decoding: message) else {
      problem = "the snapshot cannot be read"
      return
    }
    var bytes = tail + reply.blob
    tail = Bytes(bytes.suffix(Self.digestBytes))
    bytes.removeLast(tail.count)
    bytes.withSpan { digest.update($0) }
    scanner.append(bytes)
    write(bytes)
    if size == 0 { serverVersion = reply.version }
    size += reply.blob.count
    let total = Int64(size) + Int64(clamping: reply.remainingBytes)
    progress.show(at: now) { "\(sizeText(Int64(size))) of \(sizeText(total))" }
  }

  private func write(_ bytes: Bytes) {
    if let code = BlockingIO.write(bytes, to: descriptor) { problem = "write \(name): \(systemText(code))" }
  }
}
