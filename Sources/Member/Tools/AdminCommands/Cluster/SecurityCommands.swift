import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdInternalClient
import EtcdJoin
import EtcdV3Support
import EtcdWire

extension Command {
  /// The subcommands of `cluster` that change what the join secret protects.
  static let security: [Command] = [
    Command(
      use: "peer-port <open or close>",
      short: "Opens or closes the peer port to callers without the join secret",
      long: """
        The peer port closes by itself once every member has the join secret. Open it before you roll back to 0.6.0, or add a member
        that runs Go etcd. It then stays open until you close it, and whoever reaches it can read and change all data.
        The command needs the join secret, and waits until every member reports the new state.
        """, run: setPeerPort),
    Command(
      use: "client-tls <on or off>", short: "Sets whether clients must use TLS",
      long: """
        Members with the join secret always accept TLS, so move the clients to certificates from `etcdctl cert` first. With on, the
        members then refuse plain text and publish https URLs, without a restart. Authentication does not change.
        """, run: setClientTLS),
  ]
}

private func setPeerPort(_ invocation: Invocation) throws(Failure) {
  let isClosed: Bool = try invocation.choose("peer-port", "close", or: "open")
  guard try !SecretFiles(invocation.flags).own.isEmpty else {
    throw .badArguments(
      "peer-port needs the join secret: give --join-secret-file, or set ETCD_JOIN_SECRET_FILE")
  }
  try orderPeerPort(isClosed: isClosed, invocation)
  let wanted: PeerPortState = isClosed ? .closed : .heldOpen
  try invocation.confirm(at: { _ in true }) { $0.peerPort ?? wanted == wanted }
  try invocation.printer().show(json: JSONValue(["peerPort": wanted.json]).serialized()) {
    Output.line(
      isClosed
        ? "The peer port is closed" : "The peer port is open until you run `etcdctl cluster peer-port close`")
  }
}

/// A repetition does no harm, so this outlasts an election.
private func orderPeerPort(isClosed: Bool, _ invocation: Invocation) throws(Failure) {
  let deadline: Instant = invocation.changeDeadline
  while true {
    var reasons: [String] = []
    var mayPass: Bool = false
    for endpoint in try invocation.endpoints() {
      let outcome: CallOutcome<JSONValue> = try RecoveryClient(endpoint, invocation).put(
        RecoveryOrder.peerPortTarget(isClosed: isClosed), challengedAt: RecoveryOrder.peerPortPath,
        timeout: Limits.Join.orderTimeout * 2)
      switch outcome {
      case .answered: return
      case .refused(status: 409, let reason): throw Failure(.error, reason)
      case .refused(_, let reason): reasons.append("\(endpoint): \(reason)")
      case .noAnswer(let reason):
        reasons.append("\(endpoint): \(reason)")
        mayPass = mayPass || LinkObstacle(reason: reason) == nil
      case .notUnderstood:
        reasons.append(
          "\(endpoint) does not know this command: it is a peer URL, a proxy, Go etcd, or a release before 0.7.0"
        )
      }
    }
    guard mayPass, invocation.loop.clock < deadline else {
      throw Failure(.error, reasons.joined(separator: "\n"))
    }
    invocation.loop.pause(Limits.Etcdctl.learnerInterval)
  }
}

private func setClientTLS(_ invocation: Invocation) throws(Failure) {
  let isRequired: Bool = try invocation.choose("client-tls", "on", or: "off")
  // A role that is as it should be is an expected result here.
  invocation.logsFailedAttempts = false
  if isRequired {
    try checkReadinessForTLS(invocation)
    try change(EtcdRPC.roleAdd, .init(name: SecretRoles.clientTLS), isDone: .roleExists, invocation)
  } else {
    try change(EtcdRPC.roleDelete, .init(role: SecretRoles.clientTLS), isDone: .roleNotFound, invocation)
  }
  let wanted: ClientTLSState = isRequired ? .required : .optional
  try invocation.confirm(at: { !$0.isWitness }) { $0.clientTLS ?? .optional == wanted }
  try invocation.printer().show(json: JSONValue(["clientTLS": wanted.json]).serialized()) {
    Output.line(isRequired ? "Clients must use TLS" : "Clients may use plain text, except at https URLs")
  }
  guard isRequired, try !invocation.reply(EtcdRPC.authStatus, AuthStatusRequest()).enabled else { return }
  Output.errorLine(ClusterFacts.warningWithoutAuthentication)
}

private func change<Query, Reply>(
  _ unary: Unary<Query, Reply>, _ query: Query, isDone: RPCStatus, _ invocation: Invocation
) throws(Failure) {
  guard case .failure(let failure) = try invocation.call(unary, query, deadline: invocation.deadline),
    !failure.means(isDone)
  else { return }
  throw Failure(.error, failure.explained)
}

private func checkReadinessForTLS(_ invocation: Invocation) throws(Failure) {
  // It explains an endpoint that cannot be used.
  try invocation.reply(EtcdRPC.memberList, MemberListRequest())
  let (members, isEncrypted) = try invocation.survey()
  let obstacles: [String] = members.filter { !$0.isWitness && $0.facts?.clientTLS == nil }.map {
    $0.title
      + ($0.facts == nil
        ? " is unreachable" : " has no join secret, has its own certificate, or runs 0.6.0 or Go etcd")
  }
  guard obstacles.isEmpty else {
    throw Failure(
      .error,
      "nothing was changed, because every data member must be able to require TLS: "
        + obstacles.joined(separator: "; "))
  }
  guard isEncrypted else {
    throw Failure(
      .error, "nothing was changed, because this command would lose its own access. Give --join-secret-file")
  }
}

extension Invocation {
  /// True if the only argument is the first of the two words.
  fileprivate func choose(_ command: String, _ first: String, or second: String) throws(Failure) -> Bool {
    let usage: String = "cluster \(command) needs one argument: \(first) or \(second)"
    let word: String = try expectArguments(1, usage)[0]
    guard word == first || word == second else { throw .badArguments(usage) }
    try printer().require(.simple, .json)
    return word == first
  }

  fileprivate var changeDeadline: Instant { longDeadline ?? loop.clock + Limits.Etcdctl.securityChangeTime }

  /// The statuses of all members, from the first endpoint that has them, and whether they came over TLS.
  fileprivate func survey() throws(Failure) -> (members: [ClusterFacts.Member], isEncrypted: Bool) {
    for endpoint in try endpoints() {
      let page: FetchedPage = try fetch(
        MemberStatus.clusterPath, from: [endpoint], timeout: Limits.Etcdctl.doctorTime * 2)[0]
      if case .answered(let survey) = page.json.read(ClusterFacts.init(survey:)), !survey.members.isEmpty {
        return (survey.members, page.certificate != nil)
      }
    }
    throw Failure(
      .error, "no endpoint reports the state of the members. Name an etcd-swift member with --endpoints")
  }

  /// Waits until each of the chosen members reports the change.
  fileprivate func confirm(at isChosen: (ClusterFacts.Member) -> Bool, _ hasChanged: (MemberStatus) -> Bool)
    throws(Failure)
  {
    let deadline: Instant = changeDeadline
    while true {
      let pending: [String]? = try? survey().members.filter(isChosen).compactMap { member in
        guard let status: MemberStatus = member.facts?.status else { return member.title + " (unreachable)" }
        return hasChanged(status) ? nil : member.title
      }
      if pending == [] { return }
      guard loop.clock < deadline else {
        throw Failure(
          .error,
          "the change is stored, but was not confirmed by \(ClusterFacts.list(pending ?? ["any member"])). "
            + "A member adopts it when it reaches the others. Run the command again to check")
      }
      loop.pause(Limits.Etcdctl.learnerInterval)
    }
  }
}
