import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdInternalClient
import EtcdStateMachine
import EtcdV3Support
import EtcdWire
import Glibc

extension Command {
  package static let replaceMember = Command(
    use: "replace <name or ID> [-- flags of etcd]", short: "Replaces a member whose machine or data is lost",
    long:
      "Removes the member, adds it again as a learner, prints the command that starts it, waits until it has caught up, and "
      + "promotes it. A witness is added again as a witness, and only has to start.\n"
      + "If interrupted, run the same command again to resume. Flags after -- are added to the printed command.",
    flags: [
      .text("peer-urls", "comma separated peer URLs for the new member (default: those of the old one)"),
      .bool("force", "replace the member even if it is healthy"),
      .bool("allow-unchecked", "continue even if the other members or their connections could not be checked"),
      .bool("witness", "the member is a witness (needed only if no member reports its role)"),
      .bool("wait", "wait for the new member and promote it", default: true),
    ], isOurs: true, run: { invocation throws(Failure) in try MemberReplacement(invocation).run() })
}

/// Replaces one member, step by step.
private final class MemberReplacement {
  private let invocation: Invocation
  private let wanted: String
  private let peerURLs: [String]
  /// Made with the first change: until then a signal ends the process as usual.
  private lazy var interruption = Interruption(invocation.loop)
  private var note = ReplacementNote(cluster: 0)
  private var old: MemberRecord?
  private var places: [ClusterPlaces.Place] = []
  private var client: Client?
  private let visit: ClusterVisit

  init(_ invocation: Invocation) throws(Failure) {
    guard let name = invocation.arguments.first?.text else {
      throw .badArguments("member name or ID is not provided")
    }
    try invocation.printer().require(.simple)
    self.invocation = invocation
    wanted = name
    peerURLs = invocation.flags.text("peer-urls").split(separator: ",").map { String($0) }
    do throws(EndpointURL.Failure) { _ = try peerURLs.map(EndpointURL.init(parsing:)) } catch {
      throw Failure(.error, error.text)
    }
    visit = try ClusterVisit(invocation, comparesData: false)
  }

  func run() throws(Failure) {
    do throws(Failure) { places = try ClusterPlaces.find(invocation, waitsForStopped: false) } catch {
      throw explained(error)
    }
    try ClusterPlaces.refuseProxy(among: places)
    note = ReplacementNote(cluster: places.lazy.compactMap(\.response?.status.header?.clusterID).first ?? 0)
    old = note.read()
    var members = places.map(\.member)
    while true {
      switch try ReplacementStep.next(
        wanted, peerURLs: peerURLs, members, old: old, isWitness: invocation.flags.bool("witness"))
      {
      case .remove(let member):
        try remove(member)
        members.removeAll { $0.id == member.id }
      case .add(let name, let urls, let isWitness):
        members = try add(name, urls, isWitness: isWitness)
      case .promote(let member): return try finish(member, members, isWitness: false)
      case .start(let member): return try finish(member, members, isWitness: true)
      case .finished(let member):
        // A witness votes by itself, also if this command did not wait for it.
        let rows = old?.isWitness == true ? try visit.factsAgain().members : []
        let isDone: Bool = rows.contains { $0.id.rawValue == member.id && $0.isServing }
        if old != nil { note.remove() }
        if old == nil || isDone {
          return Output.line("\(name(of: member)) (\(hex16(member.id))) votes already")
        }
        // An earlier replacement was finished by other means. The member may have been lost again since.
        old = nil
      }
    }
  }

  /// Authentication needs a quorum, and merely times out without one. The doctor's checks can still find the cause.
  private func explained(_ failure: Failure) -> Failure {
    guard let cause: RPCFailure = visit.session.failure,
      cause.isPastDeadline || cause.status.code == .unavailable
    else { return failure }
    if let view = try? visit.facts().view {
      let id = view.members.first { $0.name == wanted }?.id ?? MemberID.none
      let verdict = view.safety(ofReplacing: id).verdict
      if case .unsafe(.noQuorum) = verdict, let reason = refusal(verdict) {
        return Failure(failure.code, "\(wanted) is not replaced: \(reason)")
      }
    }
    return Failure(
      failure.code,
      "\(failure.text)\nAuthentication needs a reachable member and a quorum. `etcdctl doctor` shows what to do first"
    )
  }

  /// Says how to start the new member, and waits until it votes.
  private func finish(_ member: ClusterMember, _ members: [ClusterMember], isWitness: Bool) throws(Failure) {
    printCommand(for: member, members, isWitness: isWitness)
    guard invocation.flags.bool("wait") else {
      return Output.line(
        isWitness
          ? "\nIt votes as soon as it has started."
          : "\nRun the same command again once it has started: it waits for the member and promotes it.")
    }
    let endpoints = Dictionary(
      places.compactMap { place in place.response.map { (place.member.id, $0.endpoint) } }
    ) { $1 }
    var wait: LearnerWait = LearnerWait(
      invocation: invocation, visit: visit, cluster: try cluster(), endpoints: endpoints, id: member.id,
      name: name(of: member), isWitness: isWitness, interruption: interruption)
    try wait.run()
    note.remove()
    Output.line("\(name(of: member)) (\(hex16(member.id))) \(isWitness ? "has started" : "is level") and votes")
  }

  private func name(of member: ClusterMember) -> String {
    if !member.name.isEmpty { return member.name }
    return old?.name ?? wanted
  }

  /// Calls all healthy members but the one that goes. Made once, with the first change.
  private func cluster() throws(Failure) -> Client {
    if let client { return client }
    let staying: [ClusterPlaces.Place] = places.filter {
      $0.member.id != old?.id.rawValue && !$0.member.isLearner && !$0.member.isWitness
        && $0.response?.status.leader != 0
    }
    let endpoints: [String] = staying.compactMap(\.response?.endpoint)
    let made: Client = try invocation.client(for: endpoints.isEmpty ? invocation.endpoints() : endpoints)
    client = made
    return made
  }

  // MARK: Removing

  private func remove(_ member: ClusterMember) throws(Failure) {
    let name = member.title
    let isServing: Bool = try checkRemoval(of: member)?.isServing == true
    let isWitness: Bool = member.isWitness || invocation.flags.bool("witness")
    if isWitness, !member.clientURLs.isEmpty {
      throw Failure(.error, "\(name) is not replaced: it has data, and --witness is only for a witness")
    }
    if isWitness { try ClusterPlaces.refuseSecondWitness(among: places.filter { $0.member.id != member.id }) }
    if isServing { try confirm(name, isWitness: isWitness) }
    var record: MemberRecord = MemberRecord(
      id: MemberID(member.id), peerURLs: peerURLs.isEmpty ? member.peerURLs : peerURLs, name: member.name,
      clientURLs: member.clientURLs)
    record.isWitness = isWitness
    if !note.write(record) {
      Output.errorLine(
        "should this be interrupted, go on with: etcdctl member replace \(shellQuoted(name)) --peer-urls "
          + shellQuoted(record.peerURLs.joined(separator: ",")) + (isWitness ? " --witness" : ""))
    }
    old = record
    try change(
      "remove \(name)", EtcdRPC.memberRemove, MemberRemoveRequest(id: member.id), isDone: .memberNotFound)
    Output.line("removed \(name) (\(hex16(member.id)))")
    Output.flush()
  }

  /// Throws unless the cluster keeps working without the member. Returns what the check has found out about that member.
  private func checkRemoval(of member: ClusterMember) throws(Failure) -> ClusterFacts.Member? {
    let id = MemberID(member.id)
    // A member that has just stopped may have been the leader, and the election can be slow.
    let isDown = places.contains { $0.member.id == member.id && $0.response == nil }
    let deadline = (isDown ? invocation.deadline : invocation.loop.clock) + Limits.Diagnosis.settlingTime
    while true {
      let cluster = try visit.factsAgain()
      let verdict = cluster.view.safety(ofReplacing: id).verdict
      guard let reason = refusal(verdict) else { return cluster.members.first { $0.id == id } }
      guard invocation.loop.clock < deadline else {
        throw Failure(.error, "\(member.title) is not replaced: \(reason)")
      }
      invocation.loop.pause(Limits.Etcdctl.learnerInterval)
    }
  }

  private func refusal(_ verdict: Safety.Verdict) -> String? {
    switch verdict {
    case .safe: nil
    case .unknown(let hazard):
      invocation.flags.bool("allow-unchecked")
        ? nil : "\(hazard.text). Add --allow-unchecked to replace it anyway"
    case .unsafe(.tooSmall):
      "it is the only voting member with data, and that data would be lost. If it is lost already, restore a snapshot"
    case .unsafe(let hazard): "\(hazard.text). `etcdctl doctor` shows what to do first"
    }
  }

  private func confirm(_ name: String, isWitness: Bool) throws(Failure) {
    if invocation.flags.bool("force") { return }
    let fact =
      "\(name) is healthy. Replacing it \(isWitness ? "needs a new start" : "fetches all its data anew")"
    guard isatty(0) == 1, isatty(2) == 1 else {
      throw Failure(.error, "\(fact); add --force if that is what you want")
    }
    Output.error("\(fact), and until then one failure less is survived. Go on? [y/N] ")
    guard ["y", "yes"].contains(Terminal.line().text?.lowercased()) else {
      throw Failure(.error, "nothing was changed")
    }
  }

  // MARK: Adding

  private func add(_ name: String, _ urls: [String], isWitness: Bool) throws(Failure) -> [ClusterMember] {
    let reply = try change(
      "add \(name)", EtcdRPC.memberAdd,
      MemberAddRequest(peerURLs: urls, isLearner: !isWitness, isWitness: isWitness),
      isDone: .peerURLExists)
    if let id = reply?.member?.id {
      Output.line("added \(name) again as a \(isWitness ? "witness" : "learner") (\(hex16(id)))")
    }
    if let reply { return reply.members }
    return try LearnerWait.members(invocation, cluster())
  }

  private func printCommand(for member: ClusterMember, _ members: [ClusterMember], isWitness: Bool) {
    // Only a member that has not started has no name.
    guard member.name.isEmpty else { return }
    let command = StartCommand(
      name: name(of: member), peerURLs: member.peerURLs, clientURLs: old?.clientURLs ?? [], members: members,
      id: member.id,
      given: invocation.arguments.dropFirst().map(\.text), clientAuthority: invocation.clientAuthority,
      isWitness: isWitness, model: invocation.statusOfAnyMember())
    Output.line("\nStart it on its machine:\n\n\(command.text)\n")
    for line in command.advice { Output.line(line) }
    Output.flush()
  }

  // MARK: Calls

  /// Changes the members, again while the cluster settles. Nil: an earlier attempt had succeeded, as the error `isDone` says.
  @discardableResult
  private func change<Query, Reply>(
    _ what: String, _ unary: Unary<Query, Reply>, _ query: Query, isDone: RPCStatus
  ) throws(Failure) -> Reply? {
    let limit = invocation.loop.now + Limits.Etcdctl.membershipPatience
    while true {
      switch try invocation.call(unary, query, on: cluster(), deadline: invocation.deadline) {
      case .success(let reply): return reply
      case .failure(let failure) where failure.means(isDone): return nil
      case .failure(let failure):
        // The member asked may not have applied the removal of the old witness yet. And a member that is added within the same
        // second as its predecessor gets that one's ID, which is removed.
        let isEarly: Bool = failure.status.message.contains("is the witness") || failure.means(.memberNotFound)
        let isPassing = isEarly || failure.status.code == .unavailable || failure.isPastDeadline
        if interruption.isRaised { throw LearnerWait.interrupted }
        guard isPassing, invocation.loop.now < limit else {
          throw Failure(.error, "cannot \(what): \(failure.explained)\nThe same command goes on from here")
        }
        invocation.loop.pause(.seconds(1), unless: { interruption.isRaised })
      }
    }
  }
}

extension Invocation {
  /// If this command shows a certificate, the members probably want one of every client. See `StartCommand`.
  package var clientAuthority: String? {
    let directory: String = flags.text("certs-dir")
    guard directory.isEmpty else { return CertificateDirectory(directory).caFile }
    return flags.text("cert").isEmpty ? nil : flags.text("cacert")
  }

  /// Prefers a member that has a join secret. Nil if no endpoint reports a status.
  package func statusOfAnyMember() -> MemberStatus? {
    let pages = try? fetch(MemberStatus.path, from: endpoints(), timeout: Limits.Etcdctl.doctorTime)
    var statuses: [MemberStatus] = []
    for case .answered(let status) in (pages ?? []).map({ $0.json.read { MemberStatus(json: $0) } }) {
      statuses.append(status)
    }
    return statuses.first { $0.peerPort != nil } ?? statuses.first
  }
}
