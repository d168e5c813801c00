import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdInternalClient
import EtcdV3Support
import EtcdWire

// member can-stop: tells a script whether the cluster survives the stop of a member. Etcd has no such command.

extension Command {
  package static let canStopMember: Command = Command(
    use: "can-stop [name or ID] [options]", short: "Checks whether a member can be stopped without an outage",
    long: """
      Checks that the other voters, including a witness, are fit, reach each other and can elect a leader without this
      member. Without an argument, the member is the one at the endpoint.

      The exit code is 0 if it is safe to stop the member now, 1 if it is not, and 2 if that could not be determined.
      """,
    flags: [
      .duration("wait", "Keep checking for this long until the answer is yes", default: "0s"),
      .bool(
        "allow-outage", "Also answer yes if the cluster is too small to ever run without one of its voters"),
    ], isOurs: true, run: checkStop)
}

private func checkStop(_ invocation: Invocation) throws(Failure) {
  guard invocation.arguments.count <= 1 else { throw .badArguments("can-stop takes at most one member") }
  if invocation.arguments.isEmpty, try invocation.endpoints().count > 1 {
    throw .badArguments("there are several endpoints, so name the member")
  }
  let end: Instant = invocation.loop.clock + invocation.flags.duration("wait")
  let visit: ClusterVisit
  do throws(Failure) { visit = try ClusterVisit(invocation, comparesData: false) } catch {
    throw unchecked(error)
  }
  while true {
    do throws(Failure) { return Output.line(try approval(invocation, visit)) } catch {
      if error.code == .badArguments || invocation.loop.clock >= end { throw error }
    }
    invocation.loop.pause(Limits.Fitness.progressInterval * 2) { false }
  }
}

/// Exit code 1 must only ever mean no.
private func unchecked(_ failure: Failure) -> Failure {
  Failure(.badConnection, "cannot tell whether the member can be stopped: \(failure.text)")
}

/// The line for a yes. Any other answer is thrown.
private func approval(_ invocation: Invocation, _ visit: ClusterVisit) throws(Failure) -> String {
  let cluster: ClusterFacts
  var responder: MemberID?
  do throws(Failure) { cluster = try visit.factsAgain() } catch {
    // Without a user the member list is refused, but a member can still collect the statuses.
    let surveys = try visit.publicSurveys(at: invocation.endpoints().filter(visit.isAnswering))
    let identities = Set(surveys.map { $0.members.map(\.id.hex) + [$0.asker?.facts?.history ?? ""] })
    guard let survey = surveys.first, identities.count == 1 else { throw unchecked(error) }
    cluster = survey
    responder = survey.asker?.id
  }
  if let (endpoint, reason) = cluster.foreigners.min(by: { $0.key < $1.key }) {
    throw Failure(.badConnection, "cannot tell which cluster is meant: \(endpoint) \(reason)")
  }
  if invocation.arguments.isEmpty,
    case .answered? = try visit.fetch("/console/proxy", invocation.endpoints()).first?.value.json
  {
    throw Failure(.badConnection, "the endpoint is a proxy, so name the member")
  }
  let member: ClusterFacts.Member = try target(
    invocation, at: try invocation.endpoints().first.flatMap(visit.member(at:)) ?? responder, in: cluster)
  let (isSafe, text) = cluster.verdict(onStopping: member, allowsOutage: invocation.flags.bool("allow-outage"))
  guard isSafe == true else { throw Failure(isSafe == nil ? .badConnection : .error, text) }
  return text
}

/// - Parameter id: the member at the endpoint.
private func target(_ invocation: Invocation, at id: MemberID?, in cluster: ClusterFacts) throws(Failure)
  -> ClusterFacts.Member
{
  guard let word: String = invocation.arguments.first?.text else {
    guard let member: ClusterFacts.Member = cluster.members.first(where: { $0.id == id }) else {
      throw Failure(.badConnection, "cannot tell which member is at the endpoint, so name it")
    }
    return member
  }
  let found: [ClusterFacts.Member] = cluster.members.filter { $0.title == word || $0.id.hex == word }
  guard found.count == 1 else {
    throw .badArguments(
      found.isEmpty ? "the cluster has no member \(word)" : "several members are named \(word): use the ID")
  }
  return found[0]
}
