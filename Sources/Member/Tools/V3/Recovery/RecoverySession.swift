import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdJoin

/// What the recovery commands share: finding a process to talk to, asking for the confirmation, and waiting for the result.
struct RecoverySession {
  let invocation: Invocation
  let client: RecoveryClient
  let roll: RollCall

  /// Uses the endpoint of the member with this name if there is one, and otherwise the first that replies. A doubt usually passes within
  /// seconds, so it waits for that.
  init(_ invocation: Invocation, preferring name: String? = nil) throws(Failure) {
    try invocation.printer().require(.simple, .json)
    let deadline = invocation.loop.clock + Limits.Join.orderTimeout
    var found = try Self.connect(invocation, preferring: name)
    if let doubt = found.roll.doubt { Output.errorLine("Waiting: " + doubt) }
    while found.roll.doubt != nil, invocation.loop.clock < deadline {
      invocation.loop.pause(Limits.Etcdctl.learnerInterval)
      if case .answered(let reply) = try found.client.attempt(RecoveryOrder(.inspect)) {
        found.roll = reply.roll ?? found.roll
      }
    }
    (self.invocation, client, roll) = (invocation, found.client, found.roll)
  }

  private static func connect(_ invocation: Invocation, preferring name: String?) throws(Failure) -> (
    client: RecoveryClient, roll: RollCall
  ) {
    var first: (RecoveryClient, RollCall)?
    var reasons: [String] = []
    for endpoint in try invocation.endpoints() {
      let client = try RecoveryClient(endpoint, invocation)
      let outcome = try client.attempt(RecoveryOrder(.inspect))
      guard case .answered(let reply) = outcome, let roll = reply.roll else {
        reasons.append(client.explain(outcome))
        continue
      }
      if name == nil || name == roll.own.name { return (client, roll) }
      first = first ?? (client, roll)
    }
    guard let first else { throw Failure(.error, reasons.joined(separator: "\n")) }
    return first
  }

  var isConfirmed: Bool { invocation.flags.bool("confirm") }

  func order(_ action: RecoveryOrder.Action, for target: Presence) -> RecoveryOrder {
    var order = RecoveryOrder(action, for: target)
    order.isConfirmed = isConfirmed
    return order
  }

  /// - Parameter name: or a peer URL, which tells two processes of one name apart.
  func process(named name: String) throws(Failure) -> Presence {
    let found = roll.all.filter { $0.name == name || $0.peerURLs.contains(name) }
    guard let process = found.first else {
      throw Failure(
        .error,
        "\(roll.own.name) reaches no member named \(goQuoted(name)), only \(ClusterFacts.list(roll.all.map(\.name)))"
      )
    }
    guard found.count == 1 else {
      throw Failure(
        .error, "\(ClusterFacts.list(found.map(\.title))) have the same name. Give the peer URL instead")
    }
    return process
  }

  func takesOrders(_ process: Presence) -> Bool { process.process == roll.own.process || process.answer != nil }

  func requireRoute(to process: Presence) throws(Failure) {
    guard !takesOrders(process) else { return }
    throw Failure(
      .error,
      "\(roll.own.name) cannot pass the command on to \(process.name), which runs without --join, with another secret, or with a release before 0.4.0. "
        + "Name that member in --endpoints, after upgrading it if necessary")
  }

  /// This run's program, endpoint and credentials with other arguments, and with those of `flags` that were given.
  func command(_ arguments: [String], keeping flags: [String] = [], at endpoints: [String]? = nil)
    throws(Failure) -> String
  {
    let kept = (flags + ["join-secret-file", "join-name"]).compactMap { name in
      invocation.givenText(name).map { "--\(name)=\($0)" }
    }
    return try EtcdctlCall(invocation)(["cluster"] + arguments + kept + ["--confirm"], at: endpoints)
  }

  /// The end of a run without `--confirm`. It is a failure, so that no script takes it for the real thing.
  func unconfirmed(_ purpose: String, _ command: String) -> Failure {
    Failure(.error, "nothing was changed. To \(purpose), run\n  \(command)")
  }

  /// Polls until `check` returns nil instead of what it is waiting for. The endpoint may restart meanwhile.
  func wait(_ check: (CallOutcome<RecoveryReply>) throws(Failure) -> String?) throws(Failure) {
    var deadline = invocation.loop.clock + invocation.flags.duration("wait")
    let progress = Progress()
    defer { progress.clear() }
    while true {
      invocation.loop.pause(Limits.Join.busyInterval * 2)
      let outcome = try client.attempt(RecoveryOrder(.inspect))
      guard let reason = try check(outcome) else { return }
      // A restore takes as long as its data needs.
      if case .answered(let reply) = outcome, reply.roll?.own.isRestoring == true,
        !invocation.flags.isChanged("wait")
      {
        deadline = invocation.loop.clock + invocation.flags.duration("wait")
      }
      guard invocation.loop.clock < deadline else {
        throw Failure(
          .error,
          "the command was accepted, but has not finished: \(reason). Check with `etcdctl cluster status`")
      }
      progress.show(at: invocation.loop.clock) { "waiting: " + reason }
    }
  }

  /// Waits until the process serves a new timeline, and prints the result.
  ///
  /// - Parameter observe: sees each reply.
  func reportNewTimeline(
    of former: Presence, verb: String, observe: (RecoveryReply) throws(Failure) -> Void = { _ in }
  ) throws(Failure) {
    var member = former
    try wait { outcome throws(Failure) in
      guard case .answered(let reply) = outcome else { return client.explain(outcome) }
      try observe(reply)
      guard let found = reply.roll?.all.first(where: { $0.peerURLs == former.peerURLs }) else {
        return "\(former.name) is restarting"
      }
      member = found
      guard found.process != former.process else {
        return found.activity ?? "\(former.name) is about to restart"
      }
      let isUnchanged = found.cluster?.history != nil && found.cluster == former.cluster
      if found.stage == .sidelined || found.stage == .empty || isUnchanged && found.process != 0 {
        throw Failure(
          .error,
          "\(found.name) has not begun a new timeline: \(found.activity ?? "it was restarted. Run the command again")"
        )
      }
      return found.hasLeader && found.process != 0 && found.cluster?.history != nil
        ? found.activity : "\(found.name) is starting"
    }
    guard !member.isStoreDamaged else {
      throw Failure(
        .error,
        "\(member.name) serves a new timeline, but some of its values are damaged, so it refuses writes and no member can join. "
          + "`etcdctl doctor` shows how to go on")
    }
    let (history, revision) = (member.cluster?.history ?? "", member.revision ?? 0)
    try invocation.printer().show(
      json: JSONValue(["member": member.name.json, "history": history.json, "revision": revision.json])
        .serialized()
    ) {
      Output.line(
        "\(verb) the cluster on \(member.name). It serves history \(history) at revision \(revision).")
      Output.line(
        member.answer == nil
          ? "It is the only member. Add others with `etcdctl member add` and empty data directories."
          : "The other members join it automatically. `etcdctl cluster status` shows the progress.")
    }
  }
}

extension Invocation {
  /// `--bump-revision`, if it was given.
  func revisionBump() throws(Failure) -> Int64? {
    guard flags.integer("bump-revision") >= 0 else {
      throw .badArguments("--bump-revision must not be negative")
    }
    return flags.isChanged("bump-revision") ? flags.integer("bump-revision") : nil
  }
}
