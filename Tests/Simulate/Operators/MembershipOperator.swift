import EtcdBase
import EtcdHTTP
import EtcdReplica
import EtcdStateMachine
import EtcdWire

/// Adds, promotes and removes members through the API, and starts a member once it is listed.
final class MembershipOperator {
  private static let mostMachines: Int = 12

  private let caller: Caller = Caller("the cluster operator", user: "root") { $0 is MemberHost }

  /// A removal that has timed out can still be applied.
  private var leaving: Set<MemberID> = []

  func run() {
    while world.hasTraffic, !world.nemesis.isHealed {
      for host in world.listedMembers where host.starts == 0 { host.start() }
      caller.wait(atMost: chance.span(upTo: .seconds(4)))
      guard chance.oneIn(2), !world.nemesis.isHealed, !world.nemesis.isSteady,
        let records = world.leader?.replica?.stateMachine.membership.members
      else { continue }
      caller.failOver()
      if truth.state.access.isEnabled || world.plan.hasV2Users { caller.authenticate() }
      world.noteOperatorAction()
      change(records)
    }
    caller.disconnect()
  }

  private func change(_ records: [MemberRecord]) {
    let voterCount = records.count { !$0.isLearner }
    if let learner = records.first(where: \.isLearner), !chance.oneIn(3) {
      send("MemberPromote", MemberPromoteRequest(id: learner.id.rawValue))
    } else if chance.oneIn(2), let record = chance.pick(records),
      // Under faults, the removal of one of two voters can lose the quorum: see docs/members.md.
      records.count(where: { !$0.isLearner && $0.id != record.id && !leaving.contains($0.id) }) >= 2
    {
      let wasLeaving = !leaving.insert(record.id).inserted
      if chance.oneIn(4) { return sendToV2("DELETE", "/" + record.id.hex) }
      if send("MemberRemove", MemberRemoveRequest(id: record.id.rawValue))?.message
        == "etcdserver: unhealthy cluster", !wasLeaving
      {
        leaving.remove(record.id)
      }
    } else if chance.oneIn(8), let record = chance.pick(records) {
      if chance.oneIn(2) { return sendToV2("PUT", "/" + record.id.hex, peerURL: record.peerURLs[0]) }
      send("MemberUpdate", MemberUpdateRequest(id: record.id.rawValue, peerURLs: record.peerURLs))
    } else if voterCount < 5, world.members.count < Self.mostMachines {
      let isWitness = world.plan.hasWitness && !world.members.contains { $0.isWitness && !$0.isRemoved }
      let host = world.addMember(isWitness: isWitness)
      if !isWitness, chance.oneIn(6) { return sendToV2("POST", "", peerURL: host.peerURL) }
      send(
        "MemberAdd",
        MemberAddRequest(
          peerURLs: [host.peerURL], isLearner: !isWitness && !chance.oneIn(3), isWitness: isWitness))
    }
  }

  private func sendToV2(_ method: String, _ path: String, peerURL: String? = nil) {
    var headers = basicAuthentication(as: "root")
    headers.add("content-type", "application/json")
    let body = peerURL.map { #"{"peerURLs":["\#($0)"]}"#.bytes }
    _ = caller.fetch(method, "/v2/members" + path, headers: headers, body: body)
  }

  @discardableResult
  private func send(_ method: String, _ request: some WireMessage) -> Failure? {
    let (reply, _): (Reply<AuthEnableResponse>, _) = caller.call("Cluster/" + method, request)
    if reply.failure == nil { counts.add(method) }
    return reply.failure
  }
}
