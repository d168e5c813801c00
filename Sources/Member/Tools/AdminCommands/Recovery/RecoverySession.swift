import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdInternalClient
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
    // The repetition of an interrupted command may find the endpoint in the middle of the switch.
    while invocation.givenText("replace-history") != nil, invocation.loop.clock < deadline,
      try Self.isRestarting(invocation)
    {
      invocation.loop.pause(Limits.Etcdctl.learnerInterval)
    }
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

  private static func isRestarting(_ invocation: Invocation) throws(Failure) -> Bool {
    for endpoint in try invocation.endpoints() {
      switch try RecoveryClient(endpoint, invocation).greet() {
      case .noAnswer, .refused(status: 503, _): continue
      case .answered(let greeting): return greeting.isRecovering && greeting.receipt == nil
      default: return false
      }
    }
    return true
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
      guard !roll.isTooOld else {
        reasons.append(
          "\(endpoint) runs a release before 0.6.0. Upgrade it, or use the etcdctl of that release")
        continue
      }
      if name == nil || name == roll.own.name { return (client, roll) }
      first = first ?? (client, roll)
    }
    guard let first else { throw Failure(.error, reasons.joined(separator: "\n")) }
    return first
  }

  var isConfirmed: Bool { invocation.flags.bool("confirm") }

  /// `--replace-history`, if it was given. It is empty for a cluster without data.
  var confirmedHistories: [String]? {
    invocation.givenText("replace-history").map {
      $0 == "none" ? [] : $0.split(separator: ",").map(String.init).sorted()
    }
  }

  func confirmation(of histories: [String]) -> String {
    "--replace-history=" + (histories.isEmpty ? "none" : histories.joined(separator: ","))
  }

  func checkConfirmation(against histories: [String]) throws(Failure) {
    guard let confirmed = confirmedHistories, confirmed != histories else { return }
    throw Failure(.error, RollCall.mismatch(confirmed, found: histories))
  }

  /// For `JoinRecord.receipt`.
  func receipt(_ request: [String]) -> String {
    let words = request + ["replace-history", "bump-revision"].map { invocation.givenText($0) ?? "" }
    return String(CRC32C.of(words.json.serialized()), radix: 16)
  }

  /// The processes on which an earlier run of this command may have made the switch. Their receipts tell.
  var successors: [Presence] {
    guard isConfirmed, let confirmed = confirmedHistories else { return [] }
    return roll.survivors.filter { $0.receipt != nil && !confirmed.contains($0.historyLabel) }
  }

  func reportRepetition(on successor: Presence, verb: String) throws(Failure) {
    Output.errorLine("An earlier run of this command has already made the switch, so it is not made again.")
    try reportNewTimeline(
      of: Presence(name: successor.name, peerURLs: successor.peerURLs, process: 0), verb: verb)
  }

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
      "\(roll.own.name) cannot pass the command on to \(process.name), which runs without --join, with another secret, or with a release before 0.6.0. "
        + "Name that member in --endpoints, after upgrading it if necessary")
  }

  /// This run's program, endpoint and credentials with other arguments, and with those of `flags` that were given.
  func command(
    _ arguments: [String], keeping flags: [String] = [], at endpoints: [String]? = nil, confirms: Bool = true
  )
    throws(Failure) -> String
  {
    let kept = (flags + ["join-name"]).compactMap { name in
      invocation.givenText(name).map { "--\(name)=\($0)" }
    }
    return try EtcdctlCall(invocation)(
      ["cluster"] + arguments + kept + (confirms ? ["--confirm"] : []), at: endpoints)
  }

  /// The end of a run without `--confirm`. It is a failure, so that no script takes it for the real thing.
  func unconfirmed(_ purpose: String, _ command: String) -> Failure {
    Failure(.error, "nothing was changed. To \(purpose), run\n  \(command)")
  }

  /// Polls until `check` returns nil instead of what it is waiting for. The endpoint may restart meanwhile.
  func wait(_ check: (CallOutcome<RecoveryReply>) throws(Failure) -> String?) throws(Failure) {
    let deadline = invocation.loop.clock + invocation.flags.duration("wait")
    let progress = Progress()
    defer { progress.clear() }
    while true {
      invocation.loop.pause(Limits.Join.busyInterval * 2)
      let outcome = try client.attempt(RecoveryOrder(.inspect))
      guard let reason = try check(outcome) else { return }
      guard invocation.loop.clock < deadline else {
        throw Failure(
          .error,
          "the command was accepted, but has not finished: \(reason). Check with `etcdctl cluster status`. "
            + "If the member was stopped meanwhile, run the command again")
      }
      progress.show(at: invocation.loop.clock) { "waiting: " + reason }
    }
  }

  /// Waits until the process serves a new timeline, and prints the result.
  ///
  /// - Parameter receipt: shows the success if the new timeline does not accept the credentials.
  func reportNewTimeline(of former: Presence, verb: String, receipt: String? = nil) throws(Failure) {
    var member = former
    var restartedAt: Instant?
    var isLockedOut = false
    try wait { outcome throws(Failure) in
      if let receipt, outcome.isDenial, case .answered(let greeting) = try client.greet(),
        greeting.receipt == receipt
      {
        // The restart also invalidates the challenge, so only a denial by the new process is about the credentials.
        isLockedOut = try client.attempt(RecoveryOrder(.inspect)).isDenial
        if isLockedOut { return nil }
      }
      guard case .answered(let reply) = outcome else { return client.explain(outcome) }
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
      if let other = reply.roll?.straggler(behind: found) {
        return "\(other.name) still serves the former history"
      }
      // A process that has just restarted has not heard from the others yet. One that stays silent is down, or cut off.
      let since = restartedAt ?? invocation.loop.clock
      restartedAt = found.hasLeader ? since : nil
      let heard = reply.roll?.all.filter { $0.answer != nil }.map(\.peerURLs) ?? []
      if let other = roll.survivors.first(where: {
        $0.stage == .member && $0.answer != nil && !heard.contains($0.peerURLs)
      }),
        invocation.loop.clock - since < Limits.Join.restartTime
      {
        return "\(other.name) may still serve the former history"
      }
      return found.hasLeader && found.process != 0 && found.cluster?.history != nil
        ? found.activity : "\(found.name) is starting"
    }
    if isLockedOut {
      return try invocation.printer().show(json: JSONValue(["member": former.name.json]).serialized()) {
        Output.line(
          "\(verb) the cluster on \(former.name). Your user or password is not in the restored data. Check `etcdctl auth status`."
        )
        Output.line(
          "The other members could not be checked. Run `etcdctl doctor` as a restored user before clients write again."
        )
      }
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

extension CallOutcome {
  fileprivate var isDenial: Bool {
    if case .refused(let status, _) = self { status == 401 || status == 403 } else { false }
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
