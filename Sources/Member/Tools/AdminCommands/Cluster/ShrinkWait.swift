import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdV3Support

/// Waits until a cluster with `--join` has shrunk and works without the removed members. Progress goes to the standard error.
final class ShrinkWait {
  private let invocation: Invocation
  private let visit: ClusterVisit
  private let size: Int
  private let formerVoters: [String]
  private var progress: String = ""

  /// Call it before the resize. Nil if there is nothing to wait for.
  ///
  /// - Parameters:
  ///   - status: the JSON of `/cluster`.
  ///   - order: throws if the resize would violate it.
  init?(_ invocation: Invocation, from status: JSONValue, to size: Int, order: StatefulSetOrder?)
    throws(Failure)
  {
    formerVoters = status["voters"]?.strings ?? []
    // The leader may promote a learner before it learns of the new size.
    let learners = status["size"]?.int64 ?? 0 > size ? status["learners"]?.strings ?? [] : []
    guard formerVoters.count + learners.count > size, invocation.flags.duration("wait") > .zero else {
      return nil
    }
    (self.invocation, self.size) = (invocation, size)
    visit = try ClusterVisit(invocation, comparesData: false)
    // The endpoint may be one of the members that leave, so the addresses of the others are needed.
    if let order {
      try order.checkShrink(StatefulSetOrder.voters(of: visit.facts()))
    } else {
      _ = try? visit.facts()
    }
  }

  /// Returns the final JSON of `/cluster`.
  ///
  /// - Parameter keepsSize: false if the caller reverts the size after a failure.
  func run(keepsSize: Bool) throws(Failure) -> JSONValue {
    let deadline = invocation.loop.clock + invocation.flags.duration("wait")
    repeat {
      if let status = try finalStatus() {
        announce(remaining: status["voters"]?.strings ?? [])
        return status
      }
      invocation.loop.pause(Limits.Etcdctl.learnerInterval)
    } while invocation.loop.clock < deadline
    throw Failure(
      .error,
      "the resize has not finished: \(progress)\nDo not stop any member yet"
        + (keepsSize ? ". The size is stored, so run the command again to keep waiting" : "")
    )
  }

  private func finalStatus() throws(Failure) -> JSONValue? {
    let cluster: ClusterFacts
    do throws(Failure) { cluster = try visit.factsAgain() } catch { return waiting(error.text) }
    guard let leader = cluster.members.first(where: { $0.id == cluster.leader }),
      let status = try status(at: leader.reachableURLs + invocation.endpoints())
    else { return waiting("no leader responds") }
    guard status["size"]?.int64 == Int64(size) else {
      return waiting(
        "the leader reports another size, so either it has yet to learn of this resize, or a later one has replaced it"
      )
    }
    let voters = status["voters"]?.strings ?? []
    guard voters.count <= size, cluster.view.voters.count(where: { !$0.isWitness }) <= size else {
      let plan = (status["plan"].flatMap { [Finding](json: $0) } ?? []).filter { $0.subject != .standby }
      return waiting(
        (["the voters are " + ClusterFacts.list(voters)] + plan.map(\.sentence)).joined(separator: "; "))
    }
    let safety = cluster.view.safety()
    if let hazard = safety.hazard { return waiting(hazard.text) }
    if let tolerance = safety.failureTolerance, tolerance < (size - 1) / 2 {
      Output.errorLine("Warning: the failure tolerance is only \(tolerance). `etcdctl doctor` shows why.")
    }
    return status
  }

  private func status(at endpoints: [String]) throws(Failure) -> JSONValue? {
    for endpoint in endpoints {
      if case .answered(let json) = try visit.fetch("/cluster", [endpoint])[endpoint]?.json,
        json["voters"] != nil
      {
        return json
      }
    }
    return nil
  }

  private func waiting(_ reason: String) -> JSONValue? {
    if exchange(&progress, with: reason) != reason { Output.errorLine("Waiting: " + reason) }
    return nil
  }

  private func announce(remaining: [String]) {
    let removed = formerVoters.filter { !remaining.contains($0) }
    guard !removed.isEmpty else { return }
    Output.errorLine("It is now safe to stop \(ClusterFacts.list(removed)).")
    let later = remaining.filter { name in removed.contains { precedes($0, name) } }
    guard !later.isEmpty else { return }
    Output.errorLine(
      "Warning: the removed members are not those whose names sort last. Do not scale a StatefulSet down, because the cluster "
        + "still needs \(ClusterFacts.list(later)).")
  }
}
