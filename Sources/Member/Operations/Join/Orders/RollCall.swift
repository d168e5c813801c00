import EtcdBase
import EtcdDiagnosis

/// The processes that one process can reach. It judges from them whether it may carry out a `RecoveryOrder`.
package struct RollCall: Sendable, JSONRecord {
  package var own: Presence = Presence()
  package var others: [Presence] = []
  /// Why no order may rely on this roll call yet: a running process with data may be missing from it, or a listed one is about to restart.
  package var doubt: String?
  /// Only `etcdctl` 0.6.0 reads it, and cannot restore without it.
  private var canPlan: Bool = true
  /// The process announces a `Takeover` before it switches. False without `--join`.
  private var canTakeOver: Bool = false
  package private(set) var fence: Fence = Fence()
  /// The addresses at which a process accepts connections and does not reply.
  var frozen: [String] = []

  package init() {}

  /// - Parameter survey: nil without `--join`.
  package init(_ own: Presence, _ survey: Survey?, now: Instant) {
    self.own = own
    guard let survey else { return }
    survey.share(in: &self.own, now: now)
    let sightings = survey.sightings(now: now)
    let members = Candidate.membersUnderName(survey, now: now).map(\.process)
    others = sightings.filter {
      $0.relation == .confirmed || members.contains($0.presence.process)
        || $0.relation.allowsPeer && $0.presence.belongs(with: own)
        || $0.presence.records(own) && own.records($0.presence)
    }.map(\.presence)
    canTakeOver = true
    fence.learn(from: all)
    fence.silent = survey.silentAddresses(now: now)
    fence.knowsOthers = !others.isEmpty || !fence.silent.isEmpty
    fence.isIncomplete = survey.lookupFailure != nil
    frozen = survey.frozenAddresses
    if !survey.isComplete { doubt = "\(own.name) is still asking the other members" }
    if let address = survey.busyAddresses(now: now).first {
      doubt = "the member at \(address) is opening or repairing its data"
    }
    if let coordinator = all.first(where: \.hasWithdrawn) {
      doubt = "\(coordinator.name) is restarting after a canceled command"
    }
    if let other = sightings.first(where: {
      $0.mayShareName && $0.presence.stage != .empty && !others.contains($0.presence)
    }) {
      doubt = Finding(join: .answersDiffer(other.presence.title, isListed: other.isListed)).line
    }
  }

  /// Adds the members that do not take part in `--join`: a witness, Go etcd, or all members of a static cluster.
  package mutating func add(_ cluster: ClusterFacts) {
    for member in cluster.members where !all.contains(where: { $0.id == member.id }) {
      if own.answer == nil, member.process != nil { doubt = "\(member.title) is opening or repairing its data" }
      guard let facts = member.facts else { continue }
      var other = Presence(name: member.title, peerURLs: member.peerURLs, process: 0)
      other.adopt(facts.status, clusterID: own.cluster?.id)
      // Go etcd may have reported neither of these.
      (other.status.name, other.status.id) = (member.title, member.id)
      (other.clientURLs, other.seats) = (member.clientURLs, own.seats)
      other.revision = facts.revision > 0 ? facts.revision : nil
      others.append(other)
    }
  }

  /// For a process that cannot find out what the programs outside the survey have.
  package mutating func allowForForeigners(in survey: Survey, now: Instant) {
    for (address, reply) in survey.replies(now: now) {
      if let reason = reply.foreignReason { doubt = "\(address) may have data: \(reason)" }
    }
  }

  /// The process runs a release before 0.6.0, which would begin a timeline without stopping the other members.
  package var isTooOld: Bool { own.answer != nil && !canTakeOver }

  /// Ordered by name.
  package var all: [Presence] { ([own] + others).sorted { precedes($0.name, $1.name) } }
  /// The processes that have keys.
  package var survivors: [Presence] { all.filter { $0.stage != .empty && $0.seat($0.id)?.isWitness != true } }

  /// The voters of which no copy can be reached.
  package var missing: [String] {
    let seats = survivors.filter { $0.stage == .member }.max { $0.isBehind($1) }?.seats ?? []
    return seats.filter { seat in !seat.isLearner && !all.contains { $0.id == seat.id } }.map(\.title).sorted()
  }

  /// The survivor with the most recent log. Nil if their histories differ, because their logs cannot be compared then.
  package var best: Presence? {
    Set(survivors.compactMap(\.cluster?.history)).count > 1 ? nil : survivors.max { $0.isBehind($1) }
  }

  /// What shows that a quorum exists.
  package var quorum: String? {
    if let member = all.first(where: \.leads) ?? all.first(where: \.provesQuorum) {
      return member.leads ? "\(member.name) is the leader" : "\(member.name) has a leader"
    }
    for member in all where member.stage == .member {
      let voters = member.seats.filter { !$0.isLearner }
      let running = voters.map { seat in
        all.contains { $0.id == seat.id && $0.stage == .member && $0.belongs(with: member) }
      }
      // A witness does not vote for a member that lacks its entries, so the two may never elect a leader.
      let newest = all.filter(member.belongs).map { $0.endOfLog }.max(by: <) ?? (0, 0)
      let isElectable = survivors.contains {
        $0.belongs(with: member) && ($0.endOfLog == newest || $0.endOfLog.index == 0)
      }
      if !voters.isEmpty, isElectable, ClusterView(reachingVoters: running).unmetQuorum == nil {
        return "\(running.count(where: \.self)) of \(voters.count) voters are running"
      }
    }
    return nil
  }

  package var refusalToRecover: String? {
    if case let leaders = all.filter(\.leads), leaders.count > 1 {
      return Finding(join: .twoLeaders(leaders.map(\.name)), remedies: [.chooseHistory, .discardOtherCluster])
        .line
    }
    if let quorum { return "the cluster has a quorum: \(quorum). `etcdctl doctor` shows what is wrong with it" }
    guard survivors.contains(own) else { return "\(own.name) has no keys" }
    if own.endOfLog.index == 0 {
      return own.stage == .member
        ? "\(own.name) has not received any data yet"
        : "\(own.name) has no readable WAL. " + Renderer(usesJoin: true).advice(.forceFromCopy)
    }
    if let other = others.first(where: \.isForcing) {
      return "\(other.name) was started with --force-new-cluster. Take that flag out first"
    }
    return doubt
  }

  /// - Parameter hazard: of stopping this process, if it is a member that has a leader.
  package func refusalToRejoin(hazard: Safety.Hazard?, isForced: Bool) -> String? {
    if own.answer == nil {
      return "\(own.name) runs without --join, so it cannot rejoin. Use `etcdctl member replace`"
    }
    if own.stage == .empty { return "\(own.name) has no data" }
    if isForced { return nil }
    let reason: String? =
      if own.provesQuorum {
        hazard.map { "the cluster needs \(own.name): \($0.text)" }
      } else {
        others.contains(where: \.leads)
          ? nil : "no cluster with a leader is running, so \(own.name) may have the only good copy"
      }
    return reason.map { $0 + ". To give up this data anyway, add --force" }
  }

  package static var fields: [JSONField<Self>] {
    [
      JSONField("own", \.own), JSONField("others", \.others), JSONField("doubt", \.doubt),
      JSONField("canPlan", \.canPlan), JSONField("canTakeOver", \.canTakeOver), JSONField("fence", \.fence),
      JSONField("frozen", \.frozen),
    ]
  }
}
