import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdV3Support
import EtcdWire

// make-mirror. As etcd 3.4: etcdctl/ctlv3/command/make_mirror_command.go and clientv3/mirror/syncer.go; the flags for the
// destination's user are those of 3.5, `--rev` and `--max-txn-ops` those of 3.6.

extension Command {
  static let makeMirror: Command = Command(
    use: "make-mirror [options] <destination>", short: "Makes a mirror at the destination etcd cluster",
    flags: [
      .text("prefix", "Key-value prefix to mirror"),
      .text(
        "dest-prefix",
        "destination prefix to mirror a prefix to a different prefix in the destination cluster"),
      .bool("no-dest-prefix", "mirror key-values to the root of the destination cluster"),
      .text(
        "dest-cert", "Identify secure client using this TLS certificate file for the destination cluster"),
      .text("dest-key", "Identify secure client using this TLS key file"),
      .text("dest-cacert", "Verify certificates of TLS enabled secure servers using this CA bundle"),
      .bool("dest-insecure-transport", "Disable transport security for client connections", default: true),
      .text(
        "dest-user", "Destination username[:password] for authentication (prompt if password is not supplied)"),
      .text(
        "dest-password",
        "Destination password for authentication (if this option is used, --dest-user option shouldn't include password)"
      ),
      .text("dest-password-file", "file with the password of --dest-user; it is read again at each login"),
      .integer("rev", "Specify the kv revision to start to mirror"),
      .integer(
        "max-txn-ops", "Maximum number of operations permitted in a transaction during syncing updates",
        default: 128),
    ]
  ) { invocation throws(Failure) in
    let endpoint = try invocation.expectArguments(1, "make-mirror takes one destination argument")[0]
    let flags = invocation.flags
    if flags.bool("no-dest-prefix"), !flags.text("dest-prefix").isEmpty {
      throw .badArguments("`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one")
    }
    guard flags.integer("max-txn-ops") > 0 else { throw .badArguments("--max-txn-ops must be positive") }
    guard flags.integer("rev") >= 0 else { throw .badArguments("--rev must not be negative") }
    invocation.isLongLived = true
    let destination = try invocation.client(at: endpoint, flagPrefix: "dest-", prompt: "Destination Password: ")
    _ = try invocation.client()
    try Mirror(invocation, destination).run()
  }
}

/// Computes the destination key: replaces the source prefix by the destination prefix.
struct MirrorNames: Equatable {
  let prefix: Bytes
  let target: Bytes

  /// Without a destination prefix, the source prefix is kept.
  init(prefix: Bytes, destPrefix: Bytes, noDestPrefix: Bool) {
    self.prefix = prefix
    target = destPrefix.isEmpty && !noDestPrefix ? prefix : destPrefix
  }

  func callAsFunction(_ key: Bytes) -> Bytes {
    key.starts(with: prefix) ? target + key.dropFirst(prefix.count) : key
  }
}

/// Copies the existing keys, then applies changes until an error.
private final class Mirror {
  private let invocation: Invocation
  private let destination: Client
  private let names: MirrorNames
  private let maxOperations: Int
  /// Keys written and deleted. Printed every 30 seconds.
  private var total = 0
  private var failure: RPCFailure?
  private var underWay = 0

  init(_ invocation: Invocation, _ destination: Client) {
    self.invocation = invocation
    self.destination = destination
    let flags = invocation.flags
    names = MirrorNames(
      prefix: flags.text("prefix").bytes, destPrefix: flags.text("dest-prefix").bytes,
      noDestPrefix: flags.bool("no-dest-prefix"))
    maxOperations = Int(clamping: flags.integer("max-txn-ops"))
  }

  func run() throws(Failure) {
    let timer: Timer = Timer(invocation.loop, every: .seconds(30)) { [unowned self] in Output.line("\(total)") }
    defer { withExtendedLifetime(timer) {} }
    var next = invocation.flags.integer("rev")
    if next <= 1 { next = try copyAll() + 1 }
    try follow(from: next)
  }

  // MARK: Copy

  /// Returns the revision that was copied.
  private func copyAll() throws(Failure) -> Int64 {
    var page = RangeRequest(limit: 1_000)
    (page.key, page.rangeEnd) = RangeEnd.range(ofPrefix: names.prefix)
    while true {
      let found = try invocation.call(EtcdRPC.range, page, deadline: nil).reply()
      // Read all pages at the revision of the first. etcd 3.4 reads another key first to get the revision, which needs
      // a permission for that key too.
      if page.revision == 0 { page.revision = found.header?.revision ?? 0 }
      for pair in found.kvs { try put(pair) }
      guard found.more, let last = found.kvs.last else { break }
      page.key = last.key + [0]
    }
    try waitFor { underWay == 0 }
    return page.revision
  }

  /// Writes several keys at a time: within one revision, their order does not matter.
  private func put(_ pair: KeyValue) throws(Failure) {
    try waitFor { underWay < Limits.Etcdctl.mirrorPuts }
    underWay += 1
    destination.call(EtcdRPC.put, PutRequest(key: names(pair.key), value: pair.value), deadline: nil) {
      [unowned self] result in
      underWay -= 1
      switch result {
      case .success: total += 1
      case .failure(let failure): self.failure = self.failure ?? failure
      }
    }
  }

  private func waitFor(_ condition: () -> Bool) throws(Failure) {
    invocation.loop.turn { failure != nil || condition() }
    if let failure { throw Failure(.error, failure.explained) }
  }

  // MARK: Changes

  private func follow(from revision: Int64) throws(Failure) {
    let (key, end) = RangeEnd.range(ofPrefix: names.prefix)
    let reader = try WatchReader(
      invocation, WatchCreateRequest(key: key, rangeEnd: end, startRevision: revision))
    while let response = try reader.next(nil) {
      for batch in MirrorBatches.of(response.events, names, limit: maxOperations) {
        try invocation.call(EtcdRPC.txn, TxnRequest(success: batch), on: destination, deadline: nil).reply()
        total += batch.count
      }
    }
  }
}

/// Turns events into transactions: one for each revision, in order. A revision with more operations than a transaction
/// may hold is split.
enum MirrorBatches {
  static func of(_ events: [KVEvent], _ names: MirrorNames, limit: Int) -> [[RequestOp]] {
    var batches: [[RequestOp]] = []
    var last: Int64 = 0
    for event in events {
      guard let pair = event.kv else { continue }
      if batches.isEmpty || pair.modRevision != last || batches[batches.count - 1].count >= limit {
        batches.append([])
      }
      last = pair.modRevision
      let key: Bytes = names(pair.key)
      batches[batches.count - 1].append(
        event.type == .delete
          ? RequestOp(request: .requestDeleteRange(DeleteRangeRequest(key: key)))
          : RequestOp(request: .requestPut(PutRequest(key: key, value: pair.value))))
    }
    return batches
  }
}
