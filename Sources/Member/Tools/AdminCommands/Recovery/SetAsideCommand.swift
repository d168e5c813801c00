import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdJoin

/// `etcdctl cluster set-aside list`.
func listCopies(_ invocation: Invocation) throws(Failure) {
  try invocation.expectArguments(0, "cluster set-aside list accepts no arguments")
  let session = try RecoverySession(invocation)
  var copies: [(member: String, copy: DataCopy)] = []
  var unasked = session.roll.missing.filter { name in !session.roll.all.contains { $0.name == name } }
  for process in session.roll.all {
    if session.takesOrders(process),
      let reply = try? session.client.send(RecoveryOrder(.listCopies, for: process))
    {
      copies += reply.copies.map { (process.name, $0) }
    } else {
      unasked.append(process.name)
    }
  }
  let list = copies.map {
    JSONValue([
      "member": $0.json, "name": $1.name.json, "bytes": $1.bytes.json, "reason": $1.reason.json,
      "paths": $1.paths.json,
    ])
  }
  try invocation.printer().show(
    json: JSONValue(["copies": .array(list), "unasked": unasked.json]).serialized()
  ) {
    for (member, copy) in copies {
      Output.line(
        "\(member), \(copy.name), \(sizeText(copy.bytes))" + (copy.reason.isEmpty ? "" : ", " + copy.reason))
    }
  }
  if !unasked.isEmpty {
    Output.errorLine("Warning: \(ClusterFacts.list(unasked)) could not be asked through this endpoint.")
  }
}

/// `etcdctl cluster set-aside delete`.
func deleteCopy(_ invocation: Invocation) throws(Failure) {
  let arguments = try invocation.expectArguments(
    2, "cluster set-aside delete needs the names of a member and of one of its copies")
  let session = try RecoverySession(invocation, preferring: arguments[0])
  let target = try session.process(named: arguments[0])
  try session.requireRoute(to: target)
  var order = session.order(.deleteCopy, for: target)
  order.copy = arguments[1]
  guard let copy = try session.client.send(order).copies.first else {
    throw Failure(.error, "the reply of \(target.name) is incomplete")
  }
  let title = "\(copy.name) of \(target.name) (\(sizeText(copy.bytes)))"
  guard session.isConfirmed else {
    if !copy.reason.isEmpty { Output.errorLine("The copy was set aside because \(copy.reason).") }
    if session.roll.quorum == nil {
      Output.errorLine("Warning: no cluster is running, so this may be the only copy of its data.")
    }
    throw session.unconfirmed(
      "delete \(title) permanently", try session.command(["set-aside", "delete"] + arguments))
  }
  try invocation.printer().show(json: copy.json.serialized()) { Output.line("Deleted \(title).") }
}
