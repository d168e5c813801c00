import EtcdBase

/// Decides which history a proxy serves. It does no I/O. A `Site` is an address at which a member answers.
///
/// Fault model: any site may be down, or may come back as a member of another cluster: reinstalled, restored, or forced. Reports are
/// honest, but some lack the history or even the cluster ID.
///
/// Rules:
/// - The proxy stays with its history while a voter of that history answers, unless a configured site reports a timeline that has replaced it.
///   It returns to a replaced timeline only if most sites report that one.
/// - Only a configured site can introduce another cluster. A site that is merely remembered can lead back to the same cluster, which
///   includes a later timeline with the same cluster ID.
/// - The proxy moves to a later timeline at once, and to an unrelated cluster after a wait. The fewer sites report that cluster, the longer
///   the wait.
/// - A history that was chosen under another configuration must be confirmed by the present one (`Doubt`).
/// - A choice that rests on a minority of the sites is provisional. It is not saved, the earlier sites are still asked, and a history that
///   answers at more sites takes over.
/// - Without a history, the proxy takes the one that most sites report. After a tie it serves none.
///
/// Example: all of A, B and C stop, and A comes back empty as a cluster of its own. The proxy refuses requests for 30 seconds, and then
/// follows A provisionally. When B and C return they outnumber A, and the proxy returns to them.
package struct HistoryChoice<Site: Hashable> {
  /// Each list of sites is counted by itself, because one member appears in several.
  package enum List: CaseIterable { case endpoints, peers, dns }

  package enum Change: Equatable {
    /// The proxy had no history, and has one now.
    case chose
    /// Members of the same cluster have reported their history, which was unknown.
    case learned
    /// The choice is no longer provisional.
    case confirmed
    /// Everything that the proxy remembers is void. After a `Doubt`, the proxy may be left without a history.
    case moved(from: ClusterIdentity)
  }

  /// Why the configuration may name another cluster than the one that the proxy follows. The doubt ends when a configured site reports
  /// the followed history. If configured sites report only other ones, the proxy leaves its history even though that still answers.
  package enum Doubt: Comparable {
    /// The history comes from a file that does not prove which cluster the flags name.
    case inherited
    /// A reload has changed the configured sites, and some of the new ones were known before.
    case edited
    /// None was known before. The proxy also leaves its history if none of them answers.
    case replaced
  }

  package enum Verdict: Equatable {
    case admit
    /// The first choice is about to be made.
    case wait
    case refuse(String)
  }

  private struct Report {
    var identity: ClusterIdentity = ClusterIdentity()
    var answers: Bool = false
  }

  package private(set) var followed: ClusterIdentity?
  /// Why no member gets requests although some answer; nil if there is no such reason.
  package private(set) var problem: String?
  package private(set) var doubt: Doubt?
  /// The sites in the flags, or in the current answer for the name in the flags. Nil stands for the list of endpoints.
  package var configured: Set<Site>?
  /// Where sites may outlive the answer that listed them: the clusters that the name still leads to. Nil sets no such limit.
  package var vouchedFor: Set<ClusterIdentity>?
  /// Why the configuration leaves the proxy without endpoints, if it does. It becomes the `problem` unless there is another.
  package var vacancy: String?
  private var lists: [List: Set<Site>] = [:]
  /// A site without an entry has not been tried yet.
  private var reports: [Site: Report] = [:]
  /// Learners and witnesses cannot serve by themselves, so one that was left running does not keep the proxy with its history.
  private var nonVoters: Set<Site> = []
  private var provisional: (until: Instant, lists: [List: Set<Site>], former: ClusterIdentity?)?
  /// The identity that is chosen at `due`, unless the reports change.
  private var candidate: (identity: ClusterIdentity, since: Instant, due: Instant)?

  /// - Parameter remembered: what an earlier process saved.
  package init(remembered: ClusterIdentity? = nil, doubt: Doubt? = nil) {
    (followed, self.doubt) = (remembered, doubt)
  }

  // MARK: Events

  package mutating func replace(_ list: List, by sites: some Sequence<Site>) {
    let former: Set<Site> = lists.updateValue(Set(sites), forKey: list) ?? []
    // A configured site that leaves the lists is no longer probed, so its report would never be corrected.
    let all: Set<Site> = listedSites.union(configuredSites.subtracting(former))
    reports = reports.filter { all.contains($0.key) }
    nonVoters.formIntersection(all)
  }

  /// The operator has changed the configured sites. Call it before the lists are replaced.
  ///
  /// - Parameter remembered: the cluster that these sites have led to before. It lets an operator revert a change even if the original
  ///   members are gone.
  package mutating func reconfigure(_ sites: Set<Site>, remembered: ClusterIdentity? = nil) {
    doubt = max(doubt ?? .edited, sites.isDisjoint(with: allSites) ? .replaced : .edited)
    (configured, provisional, candidate) = (sites, nil, nil)
    if let remembered, followed?.conflicts(with: remembered) != true {
      (followed, doubt) = (followed ?? remembered, .inherited)
    }
  }

  package mutating func report(_ identity: ClusterIdentity, at site: Site) {
    if allSites.contains(site) { reports[site] = Report(identity: identity, answers: true) }
  }

  /// The site has stopped answering, or answers again on a connection that was checked before. Returns whether that is news.
  @discardableResult
  package mutating func report(answers: Bool, at site: Site) -> Bool {
    guard reports[site]?.answers != answers, allSites.contains(site) else { return false }
    reports[site, default: Report()].answers = answers
    return true
  }

  package mutating func report(isVoter: Bool, at site: Site) {
    if isVoter { nonVoters.remove(site) } else { nonVoters.insert(site) }
  }

  // MARK: Decisions

  /// Call it after events and at `deadline`, until it returns nil.
  package mutating func decide(at now: Instant) -> Change? {
    problem = followed == nil ? nil : vacancy
    guard let followed else { return chooseFirst(at: now) }
    if doubt != nil, isConfigured(followed) { doubt = nil }
    if isDisowned { return leave(followed, at: now) }
    if followed.history == nil,
      let known = strongest(answering.filter { $0.history != nil && !$0.conflicts(with: followed) })
    {
      self.followed = known
      return .learned
    }
    if let provisional, now >= provisional.until || share(of: followed) > .minority {
      self.provisional = nil
      return .confirmed
    }
    return considerMoving(from: followed, at: now)
  }

  private func isConfigured(_ followed: ClusterIdentity) -> Bool {
    let own: Set<Site> = configuredSites
    if doubt == .inherited, !own.isEmpty, own.isSubset(of: sites(in: .peers)) { return true }
    return own.contains { reports[$0].map { $0.answers && !$0.identity.conflicts(with: followed) } ?? false }
  }

  /// The history is in doubt, and enough configured sites have been tried without confirming it.
  private var isDisowned: Bool {
    guard let doubt else { return false }
    let own: Set<Site> = configuredSites
    let others: Int = own.count { identity(at: $0) != nil }
    return others * 2 > own.count || own.allSatisfy { reports[$0] != nil } && (others > 0 || doubt == .replaced)
  }

  /// Starts over from the configured sites.
  private mutating func leave(_ former: ClusterIdentity, at now: Instant) -> Change {
    (followed, doubt, provisional, candidate) = (nil, .replaced, nil, nil)
    _ = chooseFirst(at: now)
    // Without a problem, connections to the former cluster would stay open until the choice is made.
    if followed == nil { problem = problem ?? "the configuration no longer names \(former.name)" }
    return .moved(from: former)
  }

  private mutating func chooseFirst(at now: Instant) -> Change? {
    if doubt == .replaced, !sites(in: .peers).isEmpty, !configuredSites.isEmpty {
      lists[.peers] = configuredSites
    }
    let found: [ClusterIdentity] = firstCandidates
    let best: ClusterIdentity? = strongest(found)
    let isClear: Bool = !hasUntriedSites || best.map { share(of: $0) > .minority } == true
    guard !found.isEmpty else {
      if doubt == .replaced, !configuredSites.contains(where: { reports[$0]?.answers == true }) {
        problem = "the configuration names other members than before, and none of them answers"
      }
      return dropCandidate()
    }
    // The wait counts from the first answer, whichever identity leads later.
    guard isDue(ClusterIdentity(), after: isClear ? .zero : Limits.ProxyHistory.surveyTime, at: now) else {
      return nil
    }
    guard let best else {
      problem =
        "the endpoints belong to different histories, and none has more of them than the others: \(names(found)). "
        + "Stop the members that do not belong here, or remove them from the proxy's endpoints"
      return nil
    }
    follow(best, isCertain: false, at: now)
    return .chose
  }

  /// Go etcd saves peers without an identity, so they are asked first, and their answer is in doubt.
  private var firstCandidates: [ClusterIdentity] {
    let saved: [ClusterIdentity] = doubt == .inherited ? identities(at: sites(in: .peers)) : []
    if !saved.isEmpty { return saved }
    return identities(at: doubt == nil ? configuredSites.union(sites(in: .endpoints)) : configuredSites)
  }

  private func mayMove(to other: ClusterIdentity, from followed: ClusterIdentity) -> Bool {
    if followed.replaces(other), share(of: other) == .minority { return false }
    if other.cluster == followed.cluster, other.succeeds(followed) { return true }
    if provisional?.former?.conflicts(with: other) == false { return true }
    return identitiesAtConfiguredSites.contains(other)
      && vouchedFor?.contains { !$0.conflicts(with: other) } != false
  }

  private mutating func considerMoving(from followed: ClusterIdentity, at now: Instant) -> Change? {
    let foreign: [ClusterIdentity] = answering.filter { $0.conflicts(with: followed) }
    let others: [ClusterIdentity] = foreign.filter { mayMove(to: $0, from: followed) }
    let best: ClusterIdentity? = strongest(others)
    // A member without a history may belong to either side, and then speaks for neither.
    let holders: Int = count { site, found in
      !nonVoters.contains(site) && !found.conflicts(with: followed) && best?.conflicts(with: found) != false
    }
    guard let best else {
      if holders == 0, !others.isEmpty {
        problem = "no member of \(followed.name) answers, and the other endpoints disagree: \(names(others))"
      } else if holders == 0, !foreign.isEmpty {
        problem =
          "no member of \(followed.name) answers. Its addresses lead to \(names(foreign)), "
          + "which the proxy's configuration does not name"
      }
      return dropCandidate()
    }
    if best.replaces(followed), identitiesAtConfiguredSites.contains(best) {
      follow(best, isCertain: true, at: now)
      return .moved(from: followed)
    }
    if holders > 0 {
      guard provisional != nil, support(of: best) > holders, !followed.succeeds(best) else {
        return dropCandidate()
      }
    } else if !isDue(best, after: wait(for: best, from: followed), at: now) {
      problem =
        "no member of \(followed.name) answers. The proxy will follow \(best.name) unless one returns within "
        + "\(wait(for: best, from: followed).nanoseconds / 1_000_000_000) s"
      return nil
    }
    follow(best, isCertain: best.succeeds(followed) && provisional == nil, at: now)
    return .moved(from: followed)
  }

  private func wait(for other: ClusterIdentity, from followed: ClusterIdentity) -> TimeSpan {
    if other.succeeds(followed) { return hasUntriedSites ? Limits.ProxyHistory.surveyTime : .zero }
    return switch share(of: other) {
    case .all: Limits.ProxyHistory.waitForAll
    case .majority: Limits.ProxyHistory.waitForMajority
    case .minority: Limits.ProxyHistory.waitForMinority
    }
  }

  private mutating func isDue(_ identity: ClusterIdentity, after wait: TimeSpan, at now: Instant) -> Bool {
    let since: Instant = candidate.flatMap { $0.identity.conflicts(with: identity) ? nil : $0.since } ?? now
    candidate = (identity, since, since + wait)
    return now >= since + wait
  }

  private mutating func dropCandidate() -> Change? {
    candidate = nil
    return nil
  }

  private mutating func follow(_ identity: ClusterIdentity, isCertain: Bool, at now: Instant) {
    let counted: [List: Set<Site>] = Dictionary(uniqueKeysWithValues: List.allCases.map { ($0, sites(in: $0)) })
    let isConfirmed: Bool = isCertain || share(of: identity) > .minority
    provisional =
      isConfirmed ? nil : (now + Limits.ProxyHistory.provisionalTime, counted, provisional?.former ?? followed)
    // The earlier sites stay listed. The lists of a provisional choice alone would make that history unanimous again.
    (followed, candidate, lists) = (identity, nil, counted)
  }

  // MARK: Results

  /// When `decide` may have a result without a further event.
  package var deadline: Instant? {
    // After a tie, only a report changes anything.
    let due: Instant? = followed == nil && problem != nil ? nil : candidate?.due
    return [due, provisional?.until].compactMap { $0 }.min()
  }

  package var isProvisional: Bool { provisional != nil }

  /// The sites that were listed when a provisional choice was made. They must still be asked.
  package func earlierSites(in list: List) -> Set<Site> { provisional?.lists[list] ?? [] }

  package var identitiesAtConfiguredSites: [ClusterIdentity] { identities(at: configuredSites) }

  /// The sites that answer, but are refused.
  package var refusedCount: Int { count { _, found in verdict(on: found) != .admit } }

  /// Whether a connection with this identity may carry requests.
  package func verdict(on identity: ClusterIdentity) -> Verdict {
    Self.verdict(on: identity, followed: followed, problem: problem)
  }

  package static func verdict(on identity: ClusterIdentity, followed: ClusterIdentity?, problem: String?)
    -> Verdict
  {
    guard identity.isKnown else { return .admit }
    guard let followed else { return problem.map { .refuse($0) } ?? .wait }
    guard identity.conflicts(with: followed) else { return .admit }
    return .refuse("it belongs to \(identity.name), and the proxy serves \(followed.name)")
  }

  // MARK: Counting

  private enum Share: Comparable { case minority, majority, all }

  /// The listed sites, and the earlier ones of a provisional choice.
  package func sites(in list: List) -> Set<Site> { earlierSites(in: list).union(lists[list] ?? []) }
  private var listedSites: Set<Site> { Set(List.allCases.flatMap(sites)) }
  private var configuredSites: Set<Site> { configured ?? lists[.endpoints] ?? [] }
  private var allSites: Set<Site> { listedSites.union(configuredSites) }

  /// Peers are surveyed all at once, so they give the better picture wherever one of them answers.
  private var countedLists: [List] {
    let hasPeers: Bool = sites(in: .peers).union(sites(in: .dns)).contains { reports[$0]?.answers == true }
    return hasPeers ? [.peers, .dns] : [.endpoints]
  }

  private var hasUntriedSites: Bool { sites(in: countedLists[0]).contains { reports[$0] == nil } }

  private var answering: [ClusterIdentity] { identities(at: allSites) }

  /// The distinct identities, in a stable order.
  private func identities(at sites: Set<Site>) -> [ClusterIdentity] {
    Set(sites.compactMap(identity)).sorted { $0.name < $1.name }
  }

  private func identity(at site: Site) -> ClusterIdentity? {
    reports[site].flatMap { $0.answers && $0.identity.isKnown ? $0.identity : nil }
  }

  private func count(in sites: Set<Site>, where isCounted: (Site, ClusterIdentity) -> Bool) -> Int {
    sites.count { site in identity(at: site).map { isCounted(site, $0) } ?? false }
  }

  private func count(where isCounted: (Site, ClusterIdentity) -> Bool) -> Int {
    (List.allCases.map(sites) + [configuredSites]).reduce(0) { max($0, count(in: $1, where: isCounted)) }
  }

  private func support(of identity: ClusterIdentity) -> Int { count { !$1.conflicts(with: identity) } }

  private func share(of identity: ClusterIdentity) -> Share {
    countedLists.reduce(.minority) { best, list in
      let (agreeing, total) = (
        count(in: sites(in: list)) { !$1.conflicts(with: identity) }, sites(in: list).count
      )
      return max(best, agreeing * 2 <= total ? .minority : agreeing == total ? .all : .majority)
    }
  }

  /// The identity that beats every conflicting one: as its recorded successor, by the number of sites, or else as the later timeline. Nil after a tie.
  private func strongest(_ identities: [ClusterIdentity]) -> ClusterIdentity? {
    let winners: [ClusterIdentity] = identities.filter { one in
      identities.filter(one.conflicts).allSatisfy { other in
        if one.replaces(other) || other.replaces(one) { return one.replaces(other) }
        return support(of: one) > support(of: other)
          || support(of: one) == support(of: other) && one.succeeds(other)
      }
    }
    return winners.first { $0.history != nil } ?? winners.first
  }

  private func names(_ identities: [ClusterIdentity]) -> String {
    identities.map(\.name).joined(separator: ", ")
  }
}
