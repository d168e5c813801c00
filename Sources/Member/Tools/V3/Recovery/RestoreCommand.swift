import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdJoin
import EtcdOfflineCommands
import EtcdPlatform
import EtcdStorage
import Glibc

/// `etcdctl cluster restore`.
func restoreCluster(_ invocation: Invocation) throws(Failure) {
  var order = try restoreOrder(invocation)
  let file = invocation.arguments.first?.text
  let descriptor = file.map { $0 == "-" ? STDIN_FILENO : open($0, O_RDONLY | O_CLOEXEC) }
  if descriptor == -1 { throw Failure(.error, "open \(file ?? ""): \(systemText(errno))") }
  if let file, file != "-", order.options["skip-hash-check"] != "true" { try checkSnapshot(file) }
  let session = try RecoverySession(invocation)
  let target = session.roll.own
  try refuseBesideData(session)
  order.process = target.process
  // Not confirmed yet, so that a refusal comes before a long upload.
  try session.client.send(order)
  guard session.isConfirmed else {
    throw session.unconfirmed(
      "restore the cluster on \(target.name) from \(file.map { _ in "the snapshot" } ?? order.copy ?? "its backups")",
      try session.command(
        ["restore"] + (file.map { [$0] } ?? []),
        keeping: RecoveryOrder.restoreOptions + ["set-aside", "bump-revision"]))
  }
  order.isConfirmed = true
  if let descriptor { order.offset = try upload(from: descriptor, order, session) }
  try session.client.send(order)
  var hasWarned = false
  try session.reportNewTimeline(of: target, verb: "Restored") { reply throws(Failure) in
    guard let report = reply.restore, !exchange(&hasWarned, with: true) else { return }
    if report.hasFailed {
      let reasons = report.messages.map { $0.hasPrefix("Error: ") ? String($0.dropFirst("Error: ".count)) : $0 }
      throw Failure(.error, "the restore on \(target.name) has failed: " + reasons.joined(separator: "\n"))
    }
    for message in report.messages { Output.errorLine(message) }
  }
}

private func restoreOrder(_ invocation: Invocation) throws(Failure) -> RecoveryOrder {
  var order = RecoveryOrder(.restore)
  (order.bump, order.copy) = (try invocation.revisionBump(), invocation.givenText("set-aside"))
  order.upload = invocation.arguments.isEmpty ? nil : .random(in: 1 ... .max)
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
    guard unixNanoseconds(of: time) != nil else {
      throw .badArguments("--at \(time): a time such as 2026-12-01T03:00:00Z is expected")
    }
  }
  return order
}

/// A bad file must show before the operator is advised to empty a cluster for it. A pipe can be read only once, so only the member checks it.
private func checkSnapshot(_ path: String) throws(Failure) {
  var file = stat()
  guard stat(path, &file) == 0, file.st_mode & S_IFMT == S_IFREG else { return }
  do { try SnapshotFile(path: path).checkDigest() } catch {
    throw Failure(.error, "the snapshot cannot be restored: \(error)")
  }
}

private func refuseBesideData(_ session: RecoverySession) throws(Failure) {
  guard session.roll.own.answer != nil else {
    throw Failure(
      .error, "\(session.roll.own.name) runs without --join. Use `etcdutl snapshot restore` on each member")
  }
  guard let refusal = session.roll.refusalToRestore else { return }
  let names = session.roll.survivors.filter(session.takesOrders).map(\.name)
  guard !names.isEmpty else { throw Failure(.error, refusal) }
  throw Failure(
    .error,
    refusal + (session.roll.quorum == nil ? ". To continue with that data, use `etcdctl cluster recover`" : "")
      + ".\nBefore you give that data up, check with `etcdctl backup list` or `snapshot status` that you have the state that you want, "
      + "and that you have the join secret or a peer certificate, because empty members cannot check users.\n"
      + "To stop the cluster and set its data aside, run\n  "
      + (try session.command(["rejoin"] + names + ["--force"])))
}

/// Returns the number of bytes.
private func upload(from descriptor: Int32, _ restore: RecoveryOrder, _ session: RecoverySession)
  throws(Failure) -> Int64
{
  var order = restore
  order.action = .upload
  let progress = Progress()
  defer { progress.clear() }
  while true {
    let (part, error) = BlockingIO.read(from: descriptor, limit: Limits.Join.uploadPartBytes)
    if let error { throw Failure(.error, "cannot read the snapshot: \(systemText(error))") }
    if part.isEmpty, order.offset == 0 { throw Failure(.error, "the snapshot is empty") }
    if part.isEmpty { return order.offset }
    try session.client.send(order, payload: part)
    order.offset += Int64(part.count)
    progress.show(at: session.invocation.loop.clock) { "sent \(sizeText(order.offset))" }
  }
}
