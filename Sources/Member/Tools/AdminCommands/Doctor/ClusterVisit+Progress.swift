import EtcdBase
import EtcdCLI
import EtcdDiagnosis
import EtcdEvent
import EtcdInternalClient
import EtcdV3Support
import EtcdWire

// The checks that compare members with each other: their progress, their data, and the clusters that they belong to.

extension ClusterVisit {
  /// Marks the members that are behind and apply nothing for a while. This also finds members of Go etcd whose disk hangs.
  func checkProgress(of members: inout [ClusterFacts.Member], _ places: [String?]) throws(Failure) {
    let committed: UInt64 = members.compactMap { $0.facts?.committedIndex }.max() ?? 0
    var waiting: [Int] = members.indices.filter { index in
      guard let facts: MemberFacts = members[index].facts, places[index] != nil else { return false }
      // A member that installs a snapshot, or whose trouble is known, applies nothing either.
      return facts.leader != .none && facts.appliedIndex < committed && facts.impairment == nil
        && committed - facts.appliedIndex <= Limits.Replica.catchUpEntries && facts.appliedIndex > 0
    }
    let end: Instant = invocation.loop.clock + Limits.Fitness.progressTime
    while !waiting.isEmpty {
      let replies = try call(EtcdRPC.status, StatusRequest(), waiting.compactMap { places[$0] })
      waiting = zip(waiting, replies).filter { index, reply in
        guard case .success(let status) = reply, status.header?.memberID == members[index].id.rawValue else {
          return false
        }
        return status.raftAppliedIndex <= members[index].facts?.appliedIndex ?? 0
      }.map(\.0)
      guard !waiting.isEmpty, invocation.loop.clock < end else { break }
      invocation.loop.pause(Limits.Fitness.progressInterval) { false }
    }
    for index in waiting { members[index].isStuck = true }
  }

  // MARK: Hashes

  /// Hashes each member's keys at a revision that all have.
  ///
  /// At the revision of a compaction, which is the newest one right after a restore, a member refuses or returns a hash that it computed
  /// earlier. There, revision 0 asks for the current state instead. If writes or a compaction come between the replies, the next round
  /// uses a newer revision.
  func readHashes(of members: inout [ClusterFacts.Member], _ places: [String?], omissions: inout [String])
    throws(Failure)
  {
    let reached: [Int] = members.indices.filter { index in
      places[index].map(isAnswering) == true && (members[index].facts?.revision ?? 0) > 0
    }
    guard reached.count > 1, var revision: Int64 = reached.compactMap({ members[$0].facts?.revision }).min()
    else {
      return
    }
    if reached.contains(where: { members[$0].facts?.compactRevision ?? 0 >= revision }) { revision = 0 }
    var replies: [Result<HashKVResponse, RPCFailure>] = []
    var hashes: [ClusterFacts.KeyHash?] = []
    for _ in 0..<Limits.Fitness.hashRounds {
      replies = try call(
        EtcdRPC.hashKV, HashKVRequest(revision: revision), reached.compactMap { places[$0] },
        timeout: Limits.Etcdctl.doctorHashTime)
      hashes = replies.map { reply in
        (try? reply.get()).map {
          ClusterFacts.KeyHash(
            hash: Int64($0.hash), revision: revision > 0 ? revision : $0.header?.revision ?? 0,
            compactRevision: $0.compactRevision)
        }
      }
      let isCompacted: Bool = replies.contains {
        if case .failure(let failure) = $0 { failure.means(.compacted) } else { false }
      }
      if !isCompacted, Self.areComparable(hashes) { break }
      revision = isCompacted ? 0 : replies.compactMap { try? $0.get().header?.revision }.min() ?? 0
    }
    for (place, index) in reached.enumerated() {
      switch replies[place] {
      case .success(let reply) where reply.header?.memberID != members[index].id.rawValue:
        members[index].unchecked["the data"] = "another member answered"
      case .success:
        members[index].hash = hashes[place]
        if !Self.areComparable(hashes) {
          members[index].unchecked["the data"] = "the members are at different revisions or compactions"
        }
      // Learners serve no hashes.
      case .failure(let failure) where members[index].isLearner:
        omissions.append("the data of \(members[index].title): \(failure.status.message)")
      case .failure(let failure): members[index].unchecked["the data"] = failure.status.message
      }
    }
  }

  private static func areComparable(_ hashes: [ClusterFacts.KeyHash?]) -> Bool {
    Set(hashes.compactMap { $0.map { [$0.revision, $0.compactRevision] } }).count <= 1
  }

  // MARK: Other clusters

  /// The endpoints whose history is not that of the examined members. Clusters with the same flags have the same cluster ID.
  func foreignHistories(among given: [String], _ cluster: ClusterFacts) throws(Failure) -> [String: String] {
    let answering: [String] = given.filter(isAnswering)
    guard answering.count > 1, cluster.members.allSatisfy({ $0.facts?.conflicts.isEmpty != false }) else {
      return [:]
    }
    let pages: [String: FetchedPage] = try fetch(History.path, answering)
    let found: [(endpoint: String, name: String)] = answering.compactMap { endpoint in
      guard case .answered(let json) = pages[endpoint]?.json,
        let history = json["history"].flatMap({ History(json: $0) })
      else { return nil }
      return (endpoint, history.name)
    }
    guard let own: String = leaderHistory(cluster) ?? found.first?.name else { return [:] }
    var foreign: [String: String] = [:]
    for (endpoint, name) in found where name != own {
      foreign[endpoint] = "serves the history \(name), and the examined cluster has \(own)"
    }
    return foreign
  }

  private func leaderHistory(_ cluster: ClusterFacts) -> String? {
    cluster.members.first { $0.id == cluster.leader }?.facts?.history
  }
}
