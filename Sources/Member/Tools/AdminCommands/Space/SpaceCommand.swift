import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdV3Support
import EtcdWire

// space: shows what uses the space of the store, and frees it. etcd has no such command; its operations guide describes
// the same steps.

extension Command {
  package static let space: Command = Command(
    use: "space", short: "Shows storage usage by member and key prefix",
    long: """
      Shows each member's database size, space in use, quota and alarms. Also shows the space used by each
      key prefix, and estimates how much space a compaction would free.

      Keys are read in pages at one revision. In a large store, all keys are read but values are sampled; the
      output says so.
      """,
    flags: [
      .integer("depth", "Number of slash-separated key segments to group by", default: 2),
      .integer("top", "Prefixes to show", default: 10),
      .bool("no-keys", "Show only per-member usage"),
    ],
    commands: [recover], isOurs: true, run: show)

  private static let recover = Command(
    use: "recover", short: "Reclaims space: compacts, defragments each member in turn, disarms NOSPACE alarms",
    long: """
      Compacts the history up to the current revision, defragments the members one at a time (the leader last),
      and then disarms the NOSPACE alarms of the members that are below their quota again.

      Watches and reads at older revisions then fail with a compaction error.
      """,
    flags: [.bool("dry-run", "Print the planned steps without running them")],
    run: { invocation throws(Failure) in try SpaceRecovery(invocation).run() })
}

private func show(_ invocation: Invocation) throws(Failure) {
  try invocation.expectArguments(0, "space command accepts no arguments")
  let printer = try invocation.printer()
  // Reject an unsupported output format before the keys are read.
  try printer.require(.simple, .json, .table)
  let places: [ClusterPlaces.Place] = try visibleMembers(invocation)
  var report = SpaceReport(members: try members(invocation, places))
  if invocation.flags.bool("no-keys") {
    report.keysProblem = "--no-keys"
  } else {
    do throws(Failure) {
      report.keys = try SpaceSurvey(invocation: invocation).run(places)
    } catch { report.keysProblem = error.text }
  }
  try printer.show(json: report.json.serialized(), table: report.table) { Output.write(report.text) }
  let isWhole =
    places.allSatisfy { $0.response != nil } && (report.keys != nil || report.keysProblem == "--no-keys")
  if !isWhole { throw .reported }
}

private func visibleMembers(_ invocation: Invocation) throws(Failure) -> [ClusterPlaces.Place] {
  let places: [ClusterPlaces.Place] = try ClusterPlaces.find(invocation).filter { !$0.member.isWitness }
  guard places.contains(where: \.isProxy) else { return places }
  for endpoint in try invocation.endpoints() {
    guard case .success(let status) = try ClusterPlaces.status(invocation, endpoint) else { continue }
    Output.errorLine("A gRPC proxy hides the list of members, so only the member that answered is shown.")
    return [.init(member: ClusterMember(id: status.header?.memberID ?? 0), response: (endpoint, status))]
  }
  return places
}

private func members(
  _ invocation: Invocation, _ places: [ClusterPlaces.Place]
) throws(Failure) -> [SpaceReport.Member] {
  let raised = try invocation.reply(EtcdRPC.alarm, AlarmRequest(action: .get)).alarms
  return try places.map { place throws(Failure) in
    let alarms: [String] = raised.filter { $0.memberID == place.member.id }.map(\.alarm.text)
    guard let (endpoint, status) = place.response else { return .init(place: place, alarms: alarms) }
    return .init(
      place: place, alarms: alarms, quotaBytes: try ClusterPlaces.quota(status, at: endpoint, invocation))
  }
}

/// Reads the keys and adds up their sizes.
private struct SpaceSurvey {
  let invocation: Invocation

  func run(_ places: [ClusterPlaces.Place]) throws(Failure) -> SpaceReport.Keys {
    guard let pager = RangePager(RangeRequest(key: [0], rangeEnd: RangeEnd.open)) else {
      broken("all keys cannot be read in pages")
    }
    var reader = RangeReader(invocation, pager)
    let progress = Progress()
    var sizes = PrefixSizes(depth: Int(clamping: invocation.flags.integer("depth")))
    var history = History()
    var pages = 0
    while sizes.total.keys < Limits.Etcdctl.spaceKeys {
      let isMeasured =
        reader.pager.total <= Limits.Etcdctl.spaceFullKeys || pages % Limits.Etcdctl.spaceSampledPages == 0
      guard let page = try reader.next(keysOnly: !isMeasured) else { break }
      if pages == 0 {
        history.revision = page.header?.revision ?? 0
        history.compacted = try compactedRevision(history.revision)
      }
      pages += 1
      for pair in page.kvs {
        sizes.add(pair.key, value: isMeasured ? pair.value.count : nil)
        if pair.modRevision > history.compacted { history.living += 1 }
      }
      progress.show(at: invocation.loop.now) { "\(reader.pager.received) of \(reader.pager.total) keys" }
    }
    progress.clear()
    return summed(sizes, reader.pager.count, history, places)
  }

  private struct History {
    var revision: Int64 = 0
    /// 0: no compaction yet.
    var compacted: Int64 = 0
    /// Keys changed since the last compaction.
    var living: Int64 = 0

    /// True if a compaction would remove nothing, because every change since the last one is still the current value.
    /// An empty store has revision 1.
    var isEmpty: Bool { revision - max(1, compacted) <= living }
  }

  private func summed(
    _ sizes: PrefixSizes, _ total: Int64, _ history: History, _ places: [ClusterPlaces.Place]
  ) -> SpaceReport.Keys {
    let (prefixes, rest) = sizes.largest(max(0, Int(clamping: invocation.flags.integer("top"))))
    let counted = sizes.total.keys
    var live = sizes.total.bytes(otherwise: sizes.average)
    if counted > 0, counted < total { live = Int64(Double(live) * Double(total) / Double(counted)) }
    let inUse = places.compactMap { $0.response?.status.dbSizeInUse }.min() ?? 0
    // 64: approximate overhead of a live row beside its key and value (its own key, its revisions, its entry in a
    // page).
    let overhead = total * 64 + Limits.Etcdctl.emptyStoreBytes
    return SpaceReport.Keys(
      revision: history.revision, compacted: history.compacted, total: total, counted: counted,
      measured: sizes.total.measured,
      liveBytes: live, prefixes: prefixes, rest: rest,
      historyBytes: history.isEmpty ? 0 : max(0, inUse - live - overhead))
  }

  /// Finds the last compacted revision by binary search for the oldest readable revision, because no RPC returns it.
  private func compactedRevision(_ revision: Int64) throws(Failure) -> Int64 {
    var gone: Int64 = 0
    var there = max(1, revision)
    while gone + 1 < there {
      let middle = gone + (there - gone) / 2
      let query = RangeRequest(key: [0], revision: middle, keysOnly: true)
      switch try invocation.call(EtcdRPC.range, query, deadline: invocation.deadline) {
      case .success: there = middle
      case .failure(let failure) where failure.means(.compacted): gone = middle
      case .failure(let failure): throw Failure(.error, failure.explained)
      }
    }
    return there == 1 ? 0 : there
  }
}
