import EtcdBase
import EtcdHTTP
import EtcdWire

/// Moves the leader, defragments, compares hashes, raises and clears alarms, and reads the pages that monitoring reads.
final class MaintenanceOperator {
  private static let pages: [String] = [
    "/metrics", "/health", "/health?serializable=true", "/readyz?verbose", "/livez", "/version", "/diagnosis",
    "/diagnosis/cluster", "/history",
    "/v2/members", "/v2/stats/self", "/v2/stats/leader", "/v2/stats/store", "/v2/members/leader",
    "/v2/machines", "/diagnosis/events", "/diagnosis/revision?revision=5",
    "/diagnosis/revision?at=4000000010", "/console/activity", "/console/load", "/console/space",
    "/console/locks",
    "/console/clients?leases=1,2", "/console/deleted?key=L2FwcC9rMA==", "/console/user", "/debug/top",
  ]

  private let caller: Caller = Caller("the operator", user: "root")
  /// By revision and compaction.
  private var hashes: [[Int64]: UInt32] = [:]

  func run() {
    while world.hasTraffic {
      caller.wait(atMost: chance.span(upTo: .seconds(3)))
      guard !world.nemesis.isHealed else { break }
      caller.failOver()
      if truth.state.access.isEnabled || world.plan.hasV2Users { caller.authenticate() }
      act()
    }
    caller.disconnect()
  }

  private func act() {
    switch chance.below(30) {
    case ..<8: compareHash()
    case ..<16: readPage()
    case 24..<28 where world.plan.changesVersion: changeVersion()
    case 16: moveLeader()
    case 17:
      _ = caller.insist("Maintenance/Defragment", DefragmentRequest(), attempts: 1) as DefragmentResponse?
    case 18: _ = caller.insist("Maintenance/Status", StatusRequest(), attempts: 1) as StatusResponse?
    case 19:
      _ =
        caller.insist("Cluster/MemberList", MemberListRequest(linearizable: chance.oneIn(2)), attempts: 1)
        as MemberListResponse?
    case 20:
      _ =
        caller.insist("/grpc.health.v1.Health/Check", HealthCheckRequest(), attempts: 1) as HealthCheckResponse?
    case 23: _ = caller.insist("Maintenance/Hash", HashRequest(), attempts: 1) as HashResponse?
    case 21: _ = caller.saveSnapshot()
    case 22 where chance.oneIn(3):
      _ =
        caller.insist(
          "Maintenance/Alarm", AlarmRequest(action: .activate, memberID: 1, alarm: .nospace), attempts: 1)
        as AlarmResponse?
    default:
      if !truth.state.fullMembers.isEmpty, let leader = world.leader {
        Self.reclaimSpace(with: caller, at: leader)
      }
    }
  }

  private func readPage() {
    let stream = caller.fetch("GET", chance.pick(Self.pages) ?? "/")
    guard stream.failure == nil, stream.headers["content-type"] == "application/json" else { return }
    expect((try? JSONValue(parsing: stream.body)) != nil, "\(stream.attempt) gets a page with invalid JSON")
  }

  private func changeVersion() {
    let request = DowngradeRequest(
      action: chance.among(.validate, .enable, .enable, .cancel), version: chance.among("3.4", "3.5", "3.6"))
    if caller.insist("Maintenance/Downgrade", request, attempts: 1) as DowngradeResponse? != nil {
      counts.add("downgrade requests")
    }
  }

  private func compareHash() {
    let request = HashKVRequest(revision: max(1, truth.state.revision / 20 * 20))
    // As in Go etcd, the hash of a store without keys changes when it is compacted.
    guard !truth.pairs(atRevision: request.revision).isEmpty,
      let reply: HashKVResponse = caller.insist("Maintenance/HashKV", request, attempts: 1),
      let known = hashes.updateValue(reply.hash, forKey: [request.revision, reply.compactRevision])
    else { return }
    counts.add("compared hashes")
    expect(known == reply.hash, "\(caller.endpoint.name) has another hash at revision \(request.revision)")
  }

  private func moveLeader() {
    guard let leader = world.leader, let target = chance.pick(world.listedMembers)?.id,
      !world.plan.faults.isEmpty
    else { return }
    world.noteOperatorAction()
    caller.use(leader)
    _ =
      caller.insist("Maintenance/MoveLeader", MoveLeaderRequest(targetID: target), attempts: 1)
      as MoveLeaderResponse?
  }

  /// Follows docs/quota.md.
  static func reclaimSpace(with caller: Caller, at leader: MemberHost) {
    caller.use(leader)
    if let failure = caller.compact(at: truth.state.revision), failure.needsToken { caller.authenticate() }
    for member in truth.state.fullMembers.sorted() {
      _ =
        caller.insist(
          "Maintenance/Alarm", AlarmRequest(action: .deactivate, memberID: member, alarm: .nospace), attempts: 1
        ) as AlarmResponse?
    }
  }
}

extension Caller {
  /// Returns the file that `etcdctl snapshot save` would write.
  func saveSnapshot() -> Bytes? {
    let stream = start("Maintenance/Snapshot", SnapshotRequest(), timeout: .seconds(10))
    if !wait(atMost: .seconds(10), until: { stream.isOver }) { stream.cancel() }
    var file = Bytes()
    while let part: SnapshotResponse = stream.takeMessage() { file += part.blob }
    return stream.failure == nil ? file : nil
  }
}
