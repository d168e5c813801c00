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
  let receipt = session.receipt(["recover", name ?? ""])
  if let successor = session.successors.first(where: { $0.receipt == receipt }) {
    return try session.reportRepetition(on: successor, verb: "Recovered")
  }
  if try invocation.printer().format == .simple || !session.isConfirmed {
    try showSurvivors(session.roll, invocation)
  }
  let chosen = try choose(name, session)
  try session.checkConfirmation(against: [chosen.historyLabel])
  var order = RecoveryOrder(.recover, for: chosen)
  order.bump = bump
  order.receipt = receipt
  // The majority is checked last, because that refusal suggests `--force`.
  order.needsMajority = false
  if session.isConfirmed { try session.requireRoute(to: chosen) }
  if session.takesOrders(chosen) { try session.client.send(order) }
  let plan = RecoveryPlan(session)
  plan.showSources()
  try plan.requireSpace(toRecover: chosen)
  if !invocation.flags.bool("force") {
    order.needsMajority = true
    try requireMajority(for: order, on: chosen, plan, session)
  }
  plan.show(recovering: chosen)
  guard session.isConfirmed else { throw try proposal(chosen, named: name, plan, session) }
  order.isConfirmed = true
  order.highestRevision = plan.highestRevision
  try session.client.send(order)
  try session.reportNewTimeline(of: chosen, verb: "Recovered")
}

/// Evidence that the missing members are running comes first, so that the operator has seen it before forcing the recovery.
private func requireMajority(
  for order: RecoveryOrder, on chosen: Presence, _ plan: RecoveryPlan, _ session: RecoverySession
) throws(Failure) {
  if let refusal = session.roll.refusalForFrozenVoters { throw Failure(.error, refusal) }
  try plan.refuseIfOthersAreAlive()
  guard chosen.canPledge else {
    throw Failure(
      .error,
      "\(chosen.name) cannot stop the other members, because it runs without --join or its history is unknown. "
        + "Stop their machines yourself and add --force")
  }
  try session.client.send(order)
}

/// The recommended command comes last.
private func proposal(_ chosen: Presence, named name: String?, _ plan: RecoveryPlan, _ session: RecoverySession)
  throws(Failure) -> Failure
{
  let purpose = "continue with the data of \(chosen.name), and lose any writes that have not reached it"
  let command = try session.command(
    ["recover", name ?? chosen.name, session.confirmation(of: [chosen.historyLabel])],
    keeping: ["bump-revision", "force"],
    at: session.takesOrders(chosen) || chosen.clientURLs.isEmpty ? nil : chosen.clientURLs)
  guard name == nil, session.roll.own.answer != nil, let source = plan.bestSource(aheadOf: chosen) else {
    return session.unconfirmed(purpose, command)
  }
  return session.unconfirmed(
    purpose,
    command + "\nRecommended: to restore the more recent data instead, start with\n  "
      + (try plan.command(restoring: source)))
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
    chosen.endOfLog < best.endOfLog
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
      "term": process.endOfLog.index > 0 ? process.endOfLog.term.json : nil,
      "index": process.endOfLog.index > 0 ? process.endOfLog.index.json : nil,
    ])
  }
  let rows = roll.all.map { process in
    [process.name, state(of: process), history(of: process) ?? "", process.revision.map { "\($0)" } ?? ""]
      + (process.endOfLog.index > 0 ? ["\(process.endOfLog.term)", "\(process.endOfLog.index)"] : ["", ""])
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
