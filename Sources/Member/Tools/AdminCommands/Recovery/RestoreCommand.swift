import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdJoin
import EtcdOfflineCommands
import EtcdPlatform

/// `etcdctl cluster restore`.
func restoreCluster(_ invocation: Invocation) throws(Failure) {
  var order = try restoreOrder(invocation)
  let file = invocation.arguments.first?.text
  let input = try file.map(SnapshotInput.init)
  if order.options["skip-hash-check"] != "true" { try input?.check() }
  if file == "-", case let user = invocation.flags.text("user"), !user.isEmpty, !user.contains(":"),
    invocation.flags.text("password").isEmpty, invocation.flags.text("password-file").isEmpty
  {
    throw .badArguments(
      "the standard input has the snapshot, so the password cannot be read from it. Set ETCDCTL_PASSWORD")
  }
  let session = try RecoverySession(invocation)
  let roll = session.roll
  guard roll.own.answer != nil else {
    throw Failure(.error, "\(roll.own.name) runs without --join. Use `etcdutl snapshot restore` on each member")
  }
  if session.confirmedHistories != roll.histories, !session.successors.isEmpty {
    let receipt = try readSource(order, input, session) { _ in }
    if let successor = session.successors.first(where: { $0.receipt == receipt }) {
      return try session.reportRepetition(on: successor, verb: "Restored")
    }
  }
  try session.checkConfirmation(against: roll.histories)
  order.process = roll.own.process
  let plan = RecoveryPlan(session)
  if let refusal = roll.refusalToInstall(replacing: roll.histories) { throw Failure(.error, refusal) }
  plan.showSources()
  try plan.refuseIfOthersAreAlive()
  order.isForced = invocation.flags.bool("force")
  if !order.isForced, let refusal = roll.refusalToTakeOver(isRestore: true) { throw Failure(.error, refusal) }
  order.ticket = System.random(in: 1 ... .max)
  order.shownRevisions = roll.revisions
  order.highestRevision = plan.highestRevision
  order.replaces = roll.histories
  do {
    try prepareAndSwitch(&order, input, plan, session)
  } catch {
    order.action = .discard
    _ = try? session.client.attempt(order)
    throw error
  }
  try session.reportNewTimeline(of: roll.own, verb: "Restored", receipt: order.receipt)
}

private func prepareAndSwitch(
  _ order: inout RecoveryOrder, _ input: SnapshotInput?, _ plan: RecoveryPlan, _ session: RecoverySession
) throws(Failure) {
  let roll = session.roll
  try start(&order, input, session)
  var report = try awaitReport(order, session)
  try check(report, session)
  report.history =
    report.history ?? plan.copies.first { $0.member == roll.own.name && $0.copy == order.copy }?.history
  let obstacles = plan.obstacles(to: roll.survivors, storeBytes: report.storeBytes)
  guard obstacles.isEmpty else { throw Failure(.error, obstacles.joined(separator: ".\n")) }
  plan.show(restoring: report, from: order.sourceTitle, copy: order.copy)
  // Scripts rely on `--confirm` alone never replacing data.
  guard session.isConfirmed, session.confirmedHistories ?? [] == roll.histories else {
    // Empty members have no history by which to recognize the cluster, but their backups do.
    let isLatest = order.upload == nil && order.copy == nil && order.options.isEmpty
    let history = isLatest && plan.backups.contains { $0.history == report.history } ? report.history : nil
    throw try proposal(order, session, adding: history.map { ["--history=" + $0] } ?? [])
  }
  order.action = .install
  try session.client.send(order)
}

private func proposal(_ order: RecoveryOrder, _ session: RecoverySession, adding flags: [String])
  throws(Failure) -> Failure
{
  let roll = session.roll
  let command = try session.command(
    ["restore"] + session.invocation.arguments.map(\.text) + flags + [session.confirmation(of: roll.histories)],
    keeping: RecoveryOrder.restoreOptions + ["set-aside", "bump-revision", "force"])
  let cost =
    roll.survivors.isEmpty
    ? "" : " although there is data on \(ClusterFacts.list(roll.survivors.map(\.name))), and set that aside"
  return session.unconfirmed(
    "restore the cluster on \(roll.own.name) from \(order.sourceTitle)" + cost, command)
}

/// Uploads the snapshot, if there is one, and starts the restore.
private func start(_ order: inout RecoveryOrder, _ input: SnapshotInput?, _ session: RecoverySession)
  throws(Failure)
{
  // Not confirmed yet, so that a refusal comes before a long upload.
  try session.client.send(order)
  order.isConfirmed = true
  var upload = order
  upload.action = .upload
  let progress = Progress()
  defer { progress.clear() }
  order.receipt = try readSource(order, input, session) { part throws(Failure) in
    try session.client.send(upload, payload: part)
    upload.offset += Int64(part.count)
    progress.show(at: session.invocation.loop.clock) { "sent \(sizeText(upload.offset))" }
  }
  order.offset = upload.offset
  try session.client.send(order)
}

/// A restore takes as long as its data needs, unless `--wait` is given.
private func awaitReport(_ order: RecoveryOrder, _ session: RecoverySession) throws(Failure) -> RestoreReport {
  let invocation = session.invocation
  let deadline = invocation.loop.clock + invocation.flags.duration("wait")
  var poll = RecoveryOrder(.inspect)
  poll.ticket = order.ticket
  let progress = Progress()
  defer { progress.clear() }
  while !invocation.flags.isChanged("wait") || invocation.loop.clock < deadline {
    invocation.loop.pause(Limits.Join.busyInterval * 2)
    if let report = try session.client.send(poll).restore { return report }
    progress.show(at: invocation.loop.clock) { "preparing the data" }
  }
  throw Failure(.error, "the data was not prepared within --wait. The cluster is unchanged")
}

private func check(_ report: RestoreReport, _ session: RecoverySession) throws(Failure) {
  if report.hasFailed {
    let reasons = report.messages.map { $0.hasPrefix("Error: ") ? String($0.dropFirst("Error: ".count)) : $0 }
    throw Failure(
      .error, "the restore on \(session.roll.own.name) has failed: " + reasons.joined(separator: "\n"))
  }
  for message in report.messages { Output.errorLine(message) }
}

private func restoreOrder(_ invocation: Invocation) throws(Failure) -> RecoveryOrder {
  var order = RecoveryOrder(.prepare)
  (order.bump, order.copy) = (try invocation.revisionBump(), invocation.givenText("set-aside"))
  order.upload = invocation.arguments.isEmpty ? nil : System.random(in: 1 ... .max)
  for name in RecoveryOrder.restoreOptions { order.options[name] = invocation.givenText(name) }
  let sources = invocation.arguments.count + (order.copy == nil ? 0 : 1)
  guard sources <= 1 else { throw .badArguments("cluster restore accepts one snapshot file or --set-aside") }
  for name in order.options.keys.sorted() where (name == "skip-hash-check") != (sources == 1) {
    throw .badArguments(
      "--\(name) applies only to a restore from \(sources == 1 ? "the backups" : "a snapshot file")")
  }
  if let time = order.options["at"] {
    guard order.options["revision"] == nil else {
      throw .badArguments("--at and --revision exclude each other")
    }
    guard Timestamp(time) != nil else {
      throw .badArguments("--at \(time): a time such as 2026-12-01T03:00:00Z is expected")
    }
  }
  return order
}

/// Passes on the parts of the snapshot, if there is one. Returns the receipt of the command, which covers the snapshot's content.
private func readSource(
  _ order: RecoveryOrder, _ input: SnapshotInput?, _ session: RecoverySession,
  _ consume: (Bytes) throws(Failure) -> Void
) throws(Failure) -> String {
  var checksum = CRC32C()
  var bytes = 0
  while let part = try input?.read(at: bytes) {
    if part.isEmpty, bytes == 0 { throw Failure(.error, "the snapshot is empty") }
    if part.isEmpty { break }
    checksum.update(part)
    bytes += part.count
    try consume(part)
  }
  return session.receipt(
    ["restore", order.sourceTitle, String(utf8: order.options.json.serialized()), "\(checksum.value)"])
}

extension RecoveryOrder {
  fileprivate var sourceTitle: String { upload == nil ? copy ?? "its backups" : "the snapshot" }
}
