import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdInternalClient
import EtcdJoin
import EtcdV3Support
import Glibc

// cluster: the commands for a cluster that runs with `--join`. Go etcd has none of them.

extension Command {
  package static let cluster: Command = Command(
    use: "cluster <subcommand>",
    short: "Commands for automatic membership (--join), recovery and the join secret",
    commands: [
      Command(
        use: "init", short: "Lets empty members bootstrap a new cluster",
        long: """
          Lets members with --join-bootstrap manual bootstrap a cluster, and waits until it serves clients.
          It needs the join secret, or a peer certificate at a peer URL.
          If the cluster exists already, the command changes nothing and succeeds.
          """,
        flags: accessFlags + [
          .bool("force", "Bootstrap even if an address does not reply, or a member has seen an earlier cluster")
        ],
        run: initialize),
      Command(
        use: "resize <SIZE>", short: "Sets the number of voters",
        long: """
          Stores the new size. The leader then adds or removes one voter at a time.
          When the cluster shrinks, the command waits until it is safe to stop the removed members, and names them. When the
          cluster grows, it returns at once, and `etcdctl cluster status` shows the progress.
          """,
        flags: [
          .duration(
            "wait", "How long to wait for the cluster to shrink; with 0s, only store the size", default: "5m0s"),
          .bool(
            "require-order", "For a StatefulSet: fail unless the remaining voters have ordinals below SIZE"),
          .bool("rolling-update", "For a StatefulSet: first check that a rolling update would keep the quorum"),
          .bool("atomic", "If the cluster fails to shrink, store the former size again"),
          .text(
            "if-exists", "Do nothing unless this file exists; for a hook that may run before the installation"),
        ],
        environmentFlags: ["rolling-update", "atomic", "if-exists"], run: resize),
      Command(
        use: "status", short: "Shows the size, the voters and the pending changes",
        long:
          "Shows the size, the voters and the pending changes. If no endpoint is a member, it prints why and fails.",
        run: status),
    ] + recovery + security, isOurs: true)
}

private func status(_ invocation: Invocation) throws(Failure) {
  try invocation.expectArguments(0, "cluster status accepts no arguments")
  try invocation.printer().require(.simple, .json)
  try show(findMember(invocation).status, invocation)
}

private func resize(_ invocation: Invocation) throws(Failure) {
  let usage = "cluster resize needs the number of voters, from 1 to \(Limits.Join.voters)"
  guard let size = Int(try invocation.expectArguments(1, usage)[0]), (1...Limits.Join.voters).contains(size)
  else {
    throw .badArguments(usage)
  }
  try invocation.printer().require(.simple, .json)
  let order = invocation.flags.bool("require-order") ? StatefulSetOrder(size: size) : nil
  guard order == nil || invocation.flags.duration("wait") > .zero else {
    throw .badArguments("--require-order checks the result of the resize, so it cannot be used with --wait=0s")
  }
  let marker = invocation.flags.text("if-exists")
  if !marker.isEmpty, access(marker, F_OK) != 0 {
    guard errno == ENOENT else { throw Failure(.error, "cannot tell whether \(marker) exists") }
    return Output.errorLine("Nothing was changed, because \(marker) does not exist.")
  }
  let member = try findMember(invocation)
  let voters = member.status["voters"]?.strings ?? []
  let formerSize = member.status["size"]?.int64.map { Int(clamping: $0) } ?? voters.count
  try order?.checkNames(voters)
  if invocation.flags.bool("rolling-update") {
    let visit = try ClusterVisit(invocation, comparesData: false)
    try retry(invocation) { () throws(Failure) in
      try StatefulSetOrder(size: size).checkRollingUpdate(visit.factsAgain().view, formerSize: formerSize)
    }
  }
  let shrinking = try ShrinkWait(invocation, from: member.status, to: size, order: order)
  let reverts = invocation.flags.bool("atomic") && formerSize > size
  let status: JSONValue
  do throws(Failure) {
    let json = try store(size: size, at: member.endpoint, token: member.token, invocation)
    status = try shrinking?.run(keepsSize: !reverts) ?? json
    try order?.checkResult(status["voters"]?.strings ?? [])
  } catch {
    throw reverts ? Failure(error.code, error.text + "\n" + revert(to: formerSize, invocation)) : error
  }
  // Right after the request, the plan still describes the former size.
  try show(status, invocation, withPlan: shrinking != nil)
}

private func store(size: Int, at endpoint: String, token: String, _ invocation: Invocation) throws(Failure)
  -> JSONValue
{
  let reply = try request("PUT", "/cluster/size?voters=\(size)", at: endpoint, token: token, invocation)
  guard case .answered(let json) = reply else { throw Failure(.error, explanation(reply)) }
  return json
}

/// Returns a sentence about the outcome.
private func revert(to size: Int, _ invocation: Invocation) -> String {
  do throws(Failure) {
    try retry(invocation) { () throws(Failure) in
      // The member that stored the smaller size may have been removed since.
      let member = try findMember(invocation)
      _ = try store(size: size, at: member.endpoint, token: member.token, invocation)
    }
    return "The size is \(size) again, so any members that were removed will rejoin"
  } catch {
    return "The former size could not be stored (\(error.text)). Run `etcdctl cluster resize \(size)`"
  }
}

private func retry(_ invocation: Invocation, _ step: () throws(Failure) -> Void) throws(Failure) {
  let deadline = invocation.loop.clock + Limits.Etcdctl.resizeRetryTime
  while true {
    do throws(Failure) { return try step() } catch {
      if invocation.loop.clock >= deadline { throw error }
    }
    invocation.loop.pause(Limits.Etcdctl.learnerInterval)
  }
}

/// Only one process gets the consent, so that two groups that cannot reach each other do not both bootstrap.
private func initialize(_ invocation: Invocation) throws(Failure) {
  try invocation.expectArguments(0, "cluster init accepts no arguments")
  let printer = try invocation.printer()
  try printer.require(.simple, .json)
  let deadline = invocation.longDeadline ?? invocation.loop.clock + Limits.Join.restartTime
  var clients = try invocation.endpoints().map { endpoint throws(Failure) in
    try RecoveryClient(endpoint, invocation)
  }
  var (hasWaited, reason) = (false, "")
  repeat {
    for client in clients {
      let reply = try allowBootstrap(at: client, invocation)
      reason = "\(client.endpoint): \(explanation(reply))"
      if case .noAnswer = reply { continue }
      guard case .answered(let json) = reply else { throw Failure(.error, reason) }
      if json["waiting"] == nil, let id = json["cluster"]?.string {
        return try printer.show(json: json.serialized()) {
          Output.line("Cluster \(id) " + (hasWaited ? "is running" : "was running already"))
        }
      }
      hasWaited = true
      clients = [client]
      break
    }
    invocation.loop.pause(Limits.Join.busyInterval)
  } while invocation.loop.clock < deadline
  throw Failure(.error, reason)
}

private func allowBootstrap(at client: RecoveryClient, _ invocation: Invocation) throws(Failure) -> CallOutcome<
  JSONValue
> {
  var attempts: Int = 0
  while true {
    let reply = try client.put(
      RecoveryOrder.bootstrapTarget(isForced: invocation.flags.bool("force")),
      challengedAt: RecoveryOrder.bootstrapPath, timeout: invocation.flags.duration("command-timeout"))
    attempts += 1
    switch reply {
    case .refused(status: 401, _):
      throw Failure(
        .error,
        "\(client.endpoint): cluster init needs credentials. Give --join-secret-file, or a peer certificate at a peer URL"
      )
    case .refused(status: 403, _) where attempts < Limits.Etcdctl.bootstrapAttempts: continue
    default: return reply
    }
  }
}

/// The first endpoint that is a member. It authenticates only when asked to, because a waiting process serves no gRPC.
private func findMember(_ invocation: Invocation) throws(Failure) -> (
  endpoint: String, token: String, status: JSONValue
) {
  var reasons: [String] = []
  for endpoint in try invocation.endpoints() {
    var (token, reply) = ("", try request("GET", "/cluster", at: endpoint, invocation))
    if case .refused(status: 401, _) = reply {
      // A member that is cut off issues no tokens. If no other one does, it can still check the password.
      do throws(Failure) { token = try invocation.client(for: [endpoint]).token } catch {
        guard endpoint == (try invocation.endpoints().last) else { continue }
        token = try invocation.unsignedClient(for: [endpoint]).settings.basicAuthorization
        if case .refused = try request("GET", "/cluster", at: endpoint, token: token, invocation) {
          throw error
        }
      }
      reply = try request("GET", "/cluster", at: endpoint, token: token, invocation)
    }
    if case .answered(let json) = reply, json["waiting"] == nil { return (endpoint, token, json) }
    reasons.append("\(endpoint): \(explanation(reply))")
  }
  throw Failure(.error, reasons.joined(separator: "\n"))
}

private func request(
  _ method: String, _ path: String, at endpoint: String, token: String = "", _ invocation: Invocation
) throws(Failure)
  -> CallOutcome<JSONValue>
{
  try invocation.fetch(
    path, method: method, from: [endpoint], timeout: invocation.flags.duration("command-timeout"),
    token: { _ in token })[0].json
}

private func explanation(_ reply: CallOutcome<JSONValue>) -> String {
  switch reply {
  case .answered(let json): "waiting: " + (json["waiting"]?.string ?? "")
  case .refused(status: 401, _): "authentication is on: give --user root, or --join-secret-file"
  case .refused(_, let reason), .noAnswer(let reason): reason
  case .notUnderstood:
    "this is a proxy that does not forward the request, or a member without --join. After a lost quorum, use `etcdctl cluster recover`"
  }
}

private func show(_ status: JSONValue, _ invocation: Invocation, withPlan: Bool = true) throws(Failure) {
  try invocation.printer().show(json: status.serialized()) {
    Output.line("Size: " + (status["size"]?.int64.map { String($0) } ?? "unknown"))
    for (title, field) in [("Voters", "voters"), ("Learners", "learners"), ("Witness", "witnesses")] {
      if let names = status[field]?.strings, !names.isEmpty {
        Output.line("\(title): \(names.joined(separator: ", "))")
      }
    }
    for finding in status["plan"].flatMap({ [Finding](json: $0) }) ?? [] where withPlan {
      Output.line("- " + finding.sentence)
    }
  }
}
