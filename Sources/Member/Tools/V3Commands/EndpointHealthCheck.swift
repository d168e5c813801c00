import EtcdAdminCommands
import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdInternalClient
import EtcdV3Support
import EtcdWire

/// `etcdctl endpoint health`. As etcd 3.5: etcdctl/ctlv3/command/ep_command.go, which checks neither disks nor voters without a client URL.
struct EndpointHealthCheck {
  let invocation: Invocation

  func run() throws(Failure) {
    let printer: Printer = try invocation.printer()
    let members: [ClusterMember]? = try invocation.clusterMembers()
    let endpoints: [String] =
      if let members { members.flatMap(\.clientURLs) } else { try invocation.endpoints() }
    var clients: [Client] = []
    for endpoint in endpoints { clients.append(try invocation.client(for: [endpoint])) }
    var (list, causes): ([EndpointHealth], String) = read(at: endpoints, clients)
    let unconfirmed: [Int] = try addOwnReports(to: &list)
    addAlarms(to: &list, at: unconfirmed, Dictionary(zip(endpoints, clients)) { first, _ in first })
    do throws(Failure) { list += try checkUnlisted(members ?? []) } catch {
      try printer.health(list)
      throw Failure(.error, "the health of the members is unknown: \(error.text)\(causes)")
    }
    try printer.health(list)
    if list.contains(where: { !$0.isHealthy }) { throw Failure(.error, "unhealthy cluster\(causes)") }
  }

  /// Calls all endpoints at once. A reply of "permission denied" counts as healthy, because it too needs a quorum.
  ///
  /// A container's health check has no credentials. Unlike in Go etcd, it is then left to `/health` or the alarm list to prove the quorum.
  private func read(at endpoints: [String], _ clients: [Client]) -> ([EndpointHealth], causes: String) {
    let (loop, deadline): (EventLoop, Instant) = (invocation.loop, invocation.deadline)
    var list: [EndpointHealth] = []
    var failures: [(failure: RPCFailure, client: Client)] = []
    for (endpoint, client) in zip(endpoints, clients) {
      let start: Instant = loop.now
      client.call(EtcdRPC.range, RangeRequest(key: "health".bytes), deadline: deadline) { result in
        var health = EndpointHealth(endpoint: endpoint, took: GoDuration.text(loop.now - start))
        if case .failure(let failure) = result, !failure.means(.permissionDenied),
          !(failure.means(.userEmpty) && client.settings.user.isEmpty)
        {
          health.error = failure.description
          failures.append((failure, client))
        }
        list.append(health)
      }
    }
    while list.count < endpoints.count { loop.turn(waits: true) }
    return (list, failures.map { invocation.explaining($0.failure, $0.client).causes }.joined())
  }

  /// A read succeeds during an alarm, and on an idle member whose disk hangs. `/health` reports both, where the endpoint serves it.
  ///
  /// Returns the indices of the endpoints that passed the read, but gave no member's report. Only that always has a `reason`.
  private func addOwnReports(to list: inout [EndpointHealth]) throws(Failure) -> [Int] {
    let targets = list.enumerated().filter(\.element.isHealthy).map { (index: $0, endpoint: $1.endpoint) }
    // A member responds when its test write has a result, which can take an election timeout.
    let (start, timeout) = (
      invocation.loop.clock, max(Limits.Etcdctl.doctorTime, invocation.flags.duration("command-timeout"))
    )
    var late: Set<String> = []
    let pages = try invocation.fetch(
      "/health", from: targets.map(\.endpoint), timeout: timeout,
      received: {
        if invocation.loop.clock - start + Limits.Fitness.progressInterval > timeout { late.insert($0) }
      }
    ).map(\.body)
    for case (let target, .noAnswer(let body)) in zip(targets, pages) {
      if late.contains(target.endpoint) {
        list[target.index].error = "/health did not respond within --command-timeout"
      }
      // The body of a reply with status 503.
      guard let reason: String = (try? JSONValue(parsing: body.bytes))?["reason"]?.string else { continue }
      if reason.hasPrefix("ALARM ") {
        list[target.index].error = "Active Alarm(s): \(reason.dropFirst("ALARM ".count)) "
      } else {
        list[target.index].error = Impairment.allCases.first { $0.healthReason == reason }?.text ?? reason
      }
    }
    return zip(targets, pages).filter { target, page in
      guard case .answered(let body) = page else { return list[target.index].isHealthy }
      return (try? JSONValue(parsing: body))?["reason"] == nil
    }.map(\.0.index)
  }

  /// A proxy may have answered the read from memory. Only a member with a quorum lists the alarms.
  private func addAlarms(to list: inout [EndpointHealth], at indices: [Int], _ clients: [String: Client]) {
    let deadline: Instant = invocation.deadline
    let asked: [Client] = indices.compactMap { clients[list[$0].endpoint] }
    let replies: [Result<AlarmResponse, RPCFailure>] = invocation.gather(asked) { client, done in
      client.call(EtcdRPC.alarm, AlarmRequest(), deadline: deadline) { done($0) }
    }
    for (index, reply) in zip(indices, replies) {
      switch reply {
      case .success(let reply) where !reply.alarms.isEmpty:
        list[index].error =
          "Active Alarm(s): " + reply.alarms.map { $0.alarm == .nospace ? "NOSPACE " : "CORRUPT " }.joined()
      case .failure(let failure) where !failure.means(.permissionDenied):
        list[index].error = failure.description
      default: break
      }
    }
  }

  /// The voters for which the member list has no client URL: a witness, a member that has not started, and all behind a gRPC proxy,
  /// which lists itself instead, without an ID.
  private func checkUnlisted(_ members: [ClusterMember]) throws(Failure) -> [EndpointHealth] {
    let isProxy: Bool = members.contains { $0.id == 0 }
    let voters: [ClusterMember] = members.filter { $0.clientURLs.isEmpty && !$0.isLearner }
    guard isProxy || !voters.isEmpty else { return [] }
    let start: Instant = invocation.loop.clock
    let cluster: ClusterFacts
    do throws(Failure) { cluster = try ClusterVisit(invocation, comparesData: false).facts() } catch {
      guard isProxy else { throw error }
      // A proxy in front of Go members can never report them, and scripts rely on this command passing there.
      Output.errorLine(
        "Warning: only the proxy was checked, and the health of the members is unknown: \(error.text)")
      return []
    }
    let unlisted: [ClusterFacts.Member] = cluster.members.filter { member in
      isProxy ? !member.isLearner : voters.contains { $0.id == member.id.rawValue }
    }
    return unlisted.map { member in
      var health = EndpointHealth(
        endpoint: member.clientURLs.first ?? member.peerURLs.first ?? member.title,
        took: GoDuration.text(invocation.loop.clock - start))
      let subject: String = "\(member.isWitness ? "the witness" : "member") \(member.title)"
      switch cluster.standing(of: member) {
      case .fit: break
      case .unfit(let cause): health.error = "\(subject) is unfit, because \(cause.text)"
      case .unknown: health.error = "\(subject) runs, but its progress could not be checked"
      }
      return health
    }
  }
}
