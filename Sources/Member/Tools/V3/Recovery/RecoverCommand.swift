import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdJoin

/// `etcdctl cluster recover`.
func recoverCluster(_ invocation: Invocation) throws(Failure) {
  let name = invocation.arguments.first?.text
  guard invocation.arguments.count == 1 || name == nil && !invocation.flags.bool("confirm") else {
    throw .badArguments(
      "cluster recover needs the name of one member. Without arguments and --confirm, it lists them")
  }
  let bump = try invocation.revisionBump()
  let session = try RecoverySession(invocation, preferring: name)
  if try invocation.printer().format == .simple || !session.isConfirmed {
    try showSurvivors(session.roll, invocation)
  }
  let chosen = try choose(name, session)
  var order = session.order(.recover, for: chosen)
  order.bump = bump
  if session.isConfirmed { try session.requireRoute(to: chosen) }
  if session.takesOrders(chosen) { try session.client.send(order) }
  guard session.isConfirmed else {
    let endpoints = session.takesOrders(chosen) || chosen.clientURLs.isEmpty ? nil : chosen.clientURLs
    throw session.unconfirmed(
      "continue with the data of \(chosen.name), and lose any writes that have not reached it",
      try session.command(["recover", name ?? chosen.name], keeping: ["bump-revision"], at: endpoints))
  }
  try session.reportNewTimeline(of: chosen, verb: "Recovered")
}

private func choose(_ name: String?, _ session: RecoverySession) throws(Failure) -> Presence {
  let roll = session.roll
  if roll.quorum != nil, let refusal = roll.refusalToRecover { throw Failure(.error, refusal) }
  guard !roll.survivors.isEmpty else {
    throw Failure(.error, roll.doubt ?? "no member that can be reached has data. Use `etcdctl cluster restore`")
  }
  guard let name else {
    guard let best = roll.best else {
      throw Failure(.error, "the members have different histories. Name the one whose data you want to keep")
    }
    return best
  }
  let chosen = try session.process(named: name)
  if let best = roll.best, chosen.stage != .empty,
    (chosen.lastTerm, chosen.lastIndex) < (best.lastTerm, best.lastIndex)
  {
    Output.errorLine("Warning: \(best.name) has a more recent log than \(chosen.name).")
  }
  return chosen
}

private func showSurvivors(_ roll: RollCall, _ invocation: Invocation) throws(Failure) {
  let members = roll.all.map { process in
    JSONValue([
      "name": process.name.json, "peerURLs": process.peerURLs.json, "state": state(of: process).json,
      "history": history(of: process)?.json, "revision": process.revision?.json,
      "term": process.lastIndex > 0 ? process.lastTerm.json : nil,
      "index": process.lastIndex > 0 ? process.lastIndex.json : nil,
    ])
  }
  let rows = roll.all.map { process in
    [process.name, state(of: process), history(of: process) ?? "", process.revision.map { "\($0)" } ?? ""]
      + (process.lastIndex > 0 ? ["\(process.lastTerm)", "\(process.lastIndex)"] : ["", ""])
  }
  try invocation.printer().show(
    json: JSONValue(["members": .array(members), "missing": roll.missing.json]).serialized()
  ) {
    Output.write(Table.text(["name", "state", "history", "revision", "log term", "log index"], rows).bytes)
    if !roll.missing.isEmpty {
      Output.line("The data of \(ClusterFacts.list(roll.missing)) is missing or unreachable.")
    }
    for process in roll.all where process.stage == .sidelined {
      Output.line("\(process.name): \(process.activity ?? "it does not start")")
    }
  }
}

private func history(of process: Presence) -> String? {
  process.stage == .empty ? nil : process.cluster?.history
}

private func state(of process: Presence) -> String {
  let seat = process.seat(process.id)
  return switch process.stage {
  case .empty: "empty"
  case .starting, .sidelined: "waiting"
  case .member:
    process.leads
      ? "leader" : seat?.isWitness == true ? "witness" : seat?.isLearner == true ? "learner" : "voter"
  }
}
