import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdJoin

/// `etcdctl cluster rejoin`.
func rejoinMembers(_ invocation: Invocation) throws(Failure) {
  let names = invocation.arguments.map(\.text).withoutDuplicates
  guard !names.isEmpty else { throw .badArguments("cluster rejoin needs the name of a member") }
  let session = try RecoverySession(invocation)
  var named = try names.map(session.process)
  // This lets an operator repeat a command that was interrupted.
  for process in named where process.stage == .empty {
    Output.errorLine("\(process.name) has no data to set aside.")
  }
  named.removeAll { $0.stage == .empty }
  // The endpoint goes last, because it relays the other orders.
  let targets = named.filter { $0 != session.roll.own } + named.filter { $0 == session.roll.own }
  for target in targets { try order(target, session, isConfirmed: false) }
  guard session.isConfirmed else {
    throw session.unconfirmed(
      "set the data of \(ClusterFacts.list(names)) aside",
      try session.command(["rejoin"] + names, keeping: ["force"]))
  }
  for target in targets {
    try order(target, session, isConfirmed: true)
    try awaitNewDirectory(of: target, session)
    try invocation.printer().show(json: JSONValue(["member": target.name.json]).serialized()) {
      Output.line("\(target.name) has set its data aside. It joins as a new member when a cluster is running.")
    }
  }
}

private func order(_ target: Presence, _ session: RecoverySession, isConfirmed: Bool) throws(Failure) {
  var order = RecoveryOrder(.rejoin, for: target)
  (order.isForced, order.isConfirmed) = (session.invocation.flags.bool("force"), isConfirmed)
  order.leavesCluster = order.isForced && session.invocation.arguments.count > 1
  try session.requireRoute(to: target)
  try session.client.send(order)
}

/// An empty data directory always gets a new member ID.
private func awaitNewDirectory(of target: Presence, _ session: RecoverySession) throws(Failure) {
  try session.wait { outcome throws(Failure) in
    guard case .answered(let reply) = outcome else {
      if target == session.roll.own, case .answered(let greeting) = try session.client.greet(), greeting.isEmpty
      {
        return nil
      }
      return session.client.explain(outcome)
    }
    guard
      let found = reply.roll?.all.first(where: {
        $0.peerURLs == target.peerURLs && $0.process != target.process && $0.answer != nil
      })
    else { return "\(target.name) is restarting" }
    if found.id != target.id { return nil }
    throw Failure(
      .error, "\(target.name) has restarted with its data: \(found.activity ?? "its log has the reason")")
  }
}
