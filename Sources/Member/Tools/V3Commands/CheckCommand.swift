import EtcdAdminCommands
import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdV3Support
import EtcdWire

// check. As etcd 3.4: etcdctl/ctlv3/command/check.go.

extension Command {
  static let check: Command = Command(
    use: "check <subcommand>", short: "commands for checking properties of the etcd cluster",
    commands: [
      Command(
        use: "perf [options]", short: "Check the performance of the etcd cluster",
        flags: checkFlags("performance", "/etcdctl-check-perf/"), run: checkPerf),
      Command(
        use: "datascale [options]",
        short: "Check the memory usage of holding data for different workloads on a given server endpoint.",
        long:
          "If no endpoint is provided, localhost will be used. If multiple endpoints are provided, first endpoint will be used.",
        flags: checkFlags("datascale", "/etcdctl-check-datascale/"), run: checkDatascale),
    ])

  private static func checkFlags(_ what: String, _ prefix: String) -> [CommandFlag] {
    [
      .text(
        "load",
        "The \(what) check's workload model. Accepted workloads: s(small), m(medium), l(large), xl(xLarge)",
        default: "s"),
      .text("prefix", "The prefix for writing the \(what) check's keys.", default: prefix),
      .bool("auto-compact", "Compact storage with last revision after test is finished."),
      .bool("auto-defrag", "Defragment storage after test is finished."),
    ]
  }
}

/// A size of load that `--load` names.
struct CheckLoad: Equatable {
  let clients: Int
  /// Target of `check perf`, in puts per second.
  let rate: Int
  /// Number of puts of `check datascale`. They use at most a million keys, so the largest load writes up to three
  /// versions of each.
  let pairs: Int

  static let seconds = 60

  init(_ flags: FlagValues) throws(Failure) {
    switch flags.text("load") {
    case "s", "small": (clients, rate, pairs) = (50, 150, 10_000)
    case "m", "medium": (clients, rate, pairs) = (200, 1_000, 100_000)
    case "l", "large": (clients, rate, pairs) = (500, 8_000, 1_000_000)
    case "xl", "xLarge": (clients, rate, pairs) = (1_000, 15_000, 3_000_000)
    case let word: throw Failure(.badFeature, "unknown load option \(word)")
    }
  }
}

/// Used by both checks: the clients, and a prefix that must be empty before the check and is empty after it.
private struct Checking {
  let invocation: Invocation
  let clients: [Client]
  let prefix: String

  init(_ invocation: Invocation, clients count: Int) throws(Failure) {
    self.invocation = invocation
    prefix = invocation.flags.text("prefix")
    // Each client connects to each endpoint.
    prepareDescriptors()
    let endpoints = try invocation.endpoints()
    clients = try (0..<count).map { _ throws(Failure) in try invocation.client(for: endpoints) }
    try requireNoKeys()
  }

  private var everything: (key: Bytes, end: Bytes) { RangeEnd.range(ofPrefix: prefix.bytes) }

  private func reply<Query, Reply>(_ unary: Unary<Query, Reply>, _ query: Query, seconds: Int) throws(Failure)
    -> Reply
  {
    let deadline = invocation.loop.now + .seconds(Int64(seconds))
    return try invocation.call(unary, query, on: clients[0], deadline: deadline).reply()
  }

  private func requireNoKeys() throws(Failure) {
    let found = try reply(
      EtcdRPC.range, RangeRequest(key: everything.key, rangeEnd: everything.end, limit: 1, keysOnly: true),
      seconds: CheckLoad.seconds)
    if !found.kvs.isEmpty {
      throw Failure(
        .invalidInput,
        "prefix \(goQuoted(prefix)) has keys. Delete with 'etcdctl del --prefix \(shellQuoted(prefix))' first")
    }
  }

  /// Deletes the keys. Compacts and defragments if the flags say so.
  func cleanUp() throws(Failure) {
    let range = DeleteRangeRequest(key: everything.key, rangeEnd: everything.end)
    let revision = try reply(EtcdRPC.deleteRange, range, seconds: 30).header?.revision ?? 0
    if invocation.flags.bool("auto-compact") {
      Output.line("Compacting with revision \(revision)")
      Output.flush()
      _ = try reply(EtcdRPC.compact, CompactionRequest(revision: revision, physical: true), seconds: 30)
      Output.line("Compacted with revision \(revision)")
    }
    guard invocation.flags.bool("auto-defrag") else { return }
    for endpoint in try invocation.endpoints() {
      Output.line("Defragmenting \(goQuoted(endpoint))")
      Output.flush()
      let client = try invocation.client(for: [endpoint])
      let deadline = invocation.loop.now + .seconds(30)
      try invocation.call(EtcdRPC.defragment, DefragmentRequest(), on: client, deadline: deadline).reply()
      Output.line("Defragmented \(goQuoted(endpoint))")
    }
  }
}

private func checkPerf(_ invocation: Invocation) throws(Failure) {
  let load = try CheckLoad(invocation.flags)
  let checking = try Checking(invocation, clients: load.clients)
  let bar = ProgressBar(invocation.loop, total: CheckLoad.seconds)
  let timer: Timer = Timer(invocation.loop, every: .seconds(1)) {
    if bar.current < CheckLoad.seconds { bar.add(1) }
  }
  let run = LoadRun(
    invocation.loop, checking.clients, .rate(load.rate, .seconds(Int64(CheckLoad.seconds))),
    prefix: checking.prefix.bytes, keyBytes: 256, valueBytes: 1_024)
  let stats = run.run()
  timer.cancel()
  bar.add(CheckLoad.seconds - bar.current)
  bar.finish()
  try checking.cleanUp()
  let verdict = PerfVerdict(stats, limit: load.rate)
  for line in verdict.lines { Output.line(line) }
  if !verdict.isPassed { throw .reported }
}

private func checkDatascale(_ invocation: Invocation) throws(Failure) {
  let load = try CheckLoad(invocation.flags)
  let checking = try Checking(invocation, clients: load.clients)
  let before = try residentBytes(invocation, "before")
  Output.line(
    "Start data scale check for work load [\(load.pairs) key-value pairs, 1024 bytes per key-value, "
      + "\(load.clients) concurrent clients].")
  let bar = ProgressBar(invocation.loop, total: load.pairs)
  let run = LoadRun(
    invocation.loop, checking.clients, .count(load.pairs), prefix: checking.prefix.bytes, keyBytes: 512,
    valueBytes: 512, onPut: { bar.add(1) })
  let stats = run.run()
  bar.finish()
  let after = try residentBytes(invocation, "after")
  try checking.cleanUp()
  guard stats.errors.isEmpty else {
    for line in PerfVerdict.errorLines(stats.errors) { Output.line(line) }
    throw .reported
  }
  let used = DecimalText.fixed(Double(after - before) / (1024 * 1024), digits: 2)
  Output.line("PASS: Approximate system memory used : \(used) MB.")
}

/// Memory used by the member at the first endpoint, from its metrics.
private func residentBytes(_ invocation: Invocation, _ when: String) throws(Failure) -> Int64 {
  guard let endpoint = try invocation.endpoints().first,
    let bytes = try ClusterPlaces.metric("process_resident_memory_bytes", of: endpoint, invocation)
  else {
    Output.line("FAIL: Could not read process_resident_memory_bytes \(when) the put operations.")
    throw .reported
  }
  return bytes
}
