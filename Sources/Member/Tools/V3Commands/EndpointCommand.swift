import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdOfflineCommands
import EtcdV3Support
import EtcdWire

// endpoint, defrag, move-leader. As etcd 3.4: etcdctl/ctlv3/command/{ep,defrag,move_leader}_command.go.

private let clusterFlag = CommandFlag.bool("cluster", "use all endpoints from the cluster member list")

extension Command {
  static let endpoint: Command = Command(
    use: "endpoint <subcommand>", short: "Endpoint related commands", persistentFlags: [clusterFlag],
    commands: [
      Command(
        use: "health", short: "Checks the healthiness of endpoints specified in `--endpoints` flag",
        run: { invocation throws(Failure) in try EndpointHealthCheck(invocation: invocation).run() }),
      Command(
        use: "status", short: "Prints out the status of endpoints specified in `--endpoints` flag",
        long:
          "When --write-out is set to simple, this command prints out comma-separated status lists for each "
          + "endpoint.\nThe items in the lists are endpoint, ID, version, db size, is leader, is learner, raft "
          + "term, raft index, raft applied index, errors.", run: endpointStatus),
      Command(
        use: "hashkv", short: "Prints the KV history hash for each endpoint in --endpoints",
        persistentFlags: [.integer("rev", "maximum revision to hash (default: all revisions)")],
        run: endpointHashKV),
    ])

  static let defrag: Command = Command(
    use: "defrag", short: "Defragments the storage of the etcd members with given endpoints",
    flags: [
      .text("data-dir", "Optional. If present, defragments a data directory not in use by etcd.")
    ], persistentFlags: [clusterFlag], run: runDefrag)

  static let moveLeader: Command = Command(
    use: "move-leader <transferee-member-id>",
    short: "Transfers leadership to another etcd cluster member.", run: runMoveLeader)
}

extension Invocation {
  /// Nil without `--cluster`.
  func clusterMembers() throws(Failure) -> [ClusterMember]? {
    guard flags.bool("cluster") else { return nil }
    let list: MemberListResponse = try reply(EtcdRPC.memberList, MemberListRequest(linearizable: true)) {
      "failed to fetch endpoints from etcd cluster member list: \($0)"
    }
    return callable(members: list.members)
  }
}

/// The endpoints of `--endpoints`, or with `--cluster` those of all members.
private func targets(_ invocation: Invocation) throws(Failure) -> [String] {
  if let members: [ClusterMember] = try invocation.clusterMembers() { return members.flatMap(\.clientURLs) }
  return try invocation.endpoints()
}

/// Calls the endpoints one after another. For each that fails, prints what `failed` says of it, and the reason. Returns the last failure.
private func callEach<Query, Reply>(
  _ invocation: Invocation, _ unary: Unary<Query, Reply>, _ query: Query,
  failed: (_ endpoint: String) -> String, advice: (RPCFailure) -> String = { _ in "" },
  replied: (_ endpoint: String, Reply, _ took: TimeSpan) -> Void
) throws(Failure) -> RPCFailure? {
  var last: RPCFailure?
  for endpoint in try targets(invocation) {
    let client = try invocation.client(for: [endpoint])
    let start: Instant = invocation.loop.clock
    switch try invocation.call(unary, query, on: client, deadline: invocation.deadline) {
    case .success(let reply): replied(endpoint, reply, invocation.loop.clock - start)
    case .failure(let failure):
      last = failure
      Output.errorLine("\(failed(endpoint)) (\(failure.description))\(failure.causes)\(advice(failure))")
    }
  }
  return last
}

private func endpointStatus(_ invocation: Invocation) throws(Failure) {
  let printer = try invocation.printer()
  var replies: [(endpoint: String, reply: StatusResponse)] = []
  let failure: RPCFailure? = try callEach(
    invocation, EtcdRPC.status, StatusRequest(), failed: { "Failed to get the status of endpoint \($0)" },
    replied: { endpoint, reply, _ in replies.append((endpoint, reply)) })
  try printer.status(replies)
  if failure != nil { throw .reported }
}

private func endpointHashKV(_ invocation: Invocation) throws(Failure) {
  let printer = try invocation.printer()
  var replies: [(endpoint: String, reply: HashKVResponse)] = []
  let failure: RPCFailure? = try callEach(
    invocation, EtcdRPC.hashKV, HashKVRequest(revision: invocation.flags.integer("rev")),
    failed: { "Failed to get the hash of endpoint \($0)" },
    replied: { endpoint, reply, _ in replies.append((endpoint, reply)) })
  try printer.hashKV(replies)
  if let failure { throw Failure(.error, failure.explained) }
}

private func runDefrag(_ invocation: Invocation) throws(Failure) {
  let directory = invocation.flags.text("data-dir")
  if !directory.isEmpty {
    do throws(Failure) { return try defragmentDirectory(directory) } catch {
      Output.errorLine(error.text)
      throw .reported
    }
  }
  let version: OutputVersion = try .fromEnvironment()
  let failure: RPCFailure? = try callEach(
    invocation, EtcdRPC.defragment, DefragmentRequest(), failed: { "Failed to defragment etcd member[\($0)]" },
    advice: \.defragmentAdvice,
    replied: { endpoint, _, took in
      let duration: String = version == .v37 ? ". took \(GoDuration.text(took))" : ""
      Output.line("Finished defragmenting etcd member[\(endpoint)]\(duration)")
    })
  if failure != nil { throw .reported }
}

private func runMoveLeader(_ invocation: Invocation) throws(Failure) {
  let word: String = try invocation.expectArguments(1, "move-leader command needs 1 argument")[0]
  let target: UInt64
  do throws(GoNumber.Failure) { target = try GoNumber.uint64(word, base: 16) } catch {
    throw .badArguments(error.text)
  }
  let printer = try invocation.printer()
  let endpoints = try invocation.endpoints()
  let deadline = invocation.deadline
  for endpoint in endpoints {
    let client = try invocation.client(for: [endpoint])
    let status = try invocation.call(EtcdRPC.status, StatusRequest(), on: client, deadline: deadline).reply()
    guard status.header?.memberID == status.leader else { continue }
    let query = MoveLeaderRequest(targetID: target)
    let reply = try invocation.call(EtcdRPC.moveLeader, query, on: client, deadline: deadline).reply()
    return try printer.show(
      reply, "Leadership transferred from \(hexText(status.leader)) to \(hexText(target))")
  }
  throw .badArguments("no leader endpoint given at [\(endpoints.joined(separator: " "))]")
}
