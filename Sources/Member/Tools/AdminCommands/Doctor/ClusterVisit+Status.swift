import EtcdBase
import EtcdCLI
import EtcdDiagnosis
import EtcdJoin
import EtcdV3Support

// The statuses that need no user, and that a process also reports while it cannot serve.
extension ClusterVisit {
  /// Completes the members whose `/diagnosis` could not be read.
  func addStatuses(to members: inout [ClusterFacts.Member], _ places: [String?]) throws(Failure) {
    let restricted = zip(members, places).filter { $0.0.unchecked[Self.machine] != nil }
    let rows = try publicSurveys(at: restricted.compactMap(\.1).filter(isAnswering)).flatMap(\.members)
    let processes = try processStatuses(
      at: members.filter { $0.facts == nil && $0.process == nil }.flatMap(\.clientURLs))
    for (index, member) in members.enumerated() where member.facts?.phase == nil {
      let found =
        rows.filter { $0.id == member.id }.compactMap { $0.facts?.status ?? $0.process }
        + member.clientURLs.compactMap { processes[$0] }
      guard let status = found.first(where: { $0.phase != nil }) else { continue }
      if status.isOutsideCluster {
        members[index].process = status
      } else if status.id == member.id, LinkObstacle(reason: member.error) == nil {
        members[index].facts = member.facts ?? MemberFacts()
        members[index].facts?.status = status
        members[index].isWitness = status.isWitness
        if member.facts == nil { members[index].error = "" }
        members[index].unchecked[Self.machine] =
          member.unchecked[Self.machine] ?? restricted.first?.0.unchecked[Self.machine]
      }
    }
  }

  /// The statuses of all members, as each of these endpoints has collected them.
  func publicSurveys(at endpoints: [String]) throws(Failure) -> [ClusterFacts] {
    let pages = try fetch(MemberStatus.clusterPath, endpoints)
    return endpoints.compactMap {
      if case .answered(let json) = pages[$0]?.json { ClusterFacts(survey: json) } else { nil }
    }
  }

  /// By endpoint. The default timeout is short, for endpoints that have already failed once.
  func processStatuses(at endpoints: [String], timeout: TimeSpan = Limits.Join.startCheckTime) throws(Failure)
    -> [String: MemberStatus]
  {
    let pages = try invocation.fetch(MemberStatus.path, from: endpoints, timeout: timeout)
    var found: [String: MemberStatus] = [:]
    for case (let endpoint, .answered(let json)) in zip(endpoints, pages.map(\.json)) {
      found[endpoint] = MemberStatus(json: json)
    }
    return found
  }
}
