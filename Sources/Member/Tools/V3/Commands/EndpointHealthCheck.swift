import Base
import CLI
import Client
import Diagnosis
import Event
import Wire

/// `etcdctl endpoint health`. As etcd 3.5: etcdctl/ctlv3/command/ep_command.go, which checks neither disks nor voters without a client URL.
struct EndpointHealthCheck {
  let invocation: Invocation

  func run() throws(Failure) {
    let printer: Printer = try invocation.printer()
    let members: [ClusterMember]? = try invocation.clusterMembers()
    let endpoints: [String] =
      if let members { members.flatMap(\.clientURLs) } else { try invocation.endpoints() }
    var (list, causes): ([EndpointHealth], String) = try read(at: endpoints)
    try addOwnReports(to: &list)
    list += try check(votersWithoutURL: members?.filter { $0.clientURLs.isEmpty && !$0.isLearner } ?? [])
    try printer.health(list)
    if list.contains(where: { !$0.isHealthy }) { throw Failure(.error, "unhealthy cluster\(causes)") }
  }

  /// Calls all endpoints at once. A reply of "permission denied" counts as healthy, because it too needs a quorum.
  private func read(at endpoints: [String]) throws(Failure) -> ([EndpointHealth], causes: String) {
    var clients: [Client] = []
    for endpoint in endpoints { clients.append(try invocation.client(for: [endpoint])) }
    let (loop, deadline): (EventLoop, Instant) = (invocation.loop, invocation.deadline)
    var list: [EndpointHealth] = []
    var failures: [(failure: RPCFailure, client: Client)] = []
    for (endpoint, client) in zip(endpoints, clients) {
      let start: Instant = loop.now
      client.call(EtcdRPC.range, RangeRequest(key: "health".bytes), deadline: deadline) { result in
        var health = EndpointHealth(endpoint: endpoint, took: GoDuration.text(loop.now - start))
        if case .failure(let failure) = result, !failure.means(.permissionDenied) {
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
  private func addOwnReports(to list: inout [EndpointHealth]) throws(Failure) {
    var targets: [(index: Int, endpoint: String, settings: ClientSettings)] = []
    for (index, item) in list.enumerated() where item.isHealthy {
      targets.append((index, item.endpoint, try invocation.settings(for: [item.endpoint])))
    }
    var fetches: [PageFetch] = []
    let pages: [CallOutcome<Bytes>] = invocation.gather(targets) { [loop = invocation.loop] target, done in
      do throws(ClientError) {
        fetches.append(
          try PageFetch(
            loop, target.settings, target.endpoint, "/health", token: "", timeout: Limits.Etcdctl.doctorTime,
            done))
      } catch { done(.noAnswer(error.description)) }
    }
    withExtendedLifetime(fetches) {}
    for case (let target, .noAnswer(let body)) in zip(targets, pages) {
      // The body of a reply with status 503.
      guard let reason: String = (try? JSONValue(parsing: body.bytes))?["reason"]?.string else { continue }
      if reason.hasPrefix("ALARM ") {
        list[target.index].error = "Active Alarm(s): \(reason.dropFirst("ALARM ".count)) "
      } else {
        list[target.index].error = Impairment.allCases.first { $0.healthReason == reason }?.text ?? reason
      }
    }
  }

  /// A witness, or a member that was added and has not started. Either counts for the quorum, and is listed by its peer URL.
  private func check(votersWithoutURL voters: [ClusterMember]) throws(Failure) -> [EndpointHealth] {
    guard !voters.isEmpty else { return [] }
    let start: Instant = invocation.loop.clock
    let cluster: ClusterFacts = try ClusterVisit(invocation, comparesData: false).facts()
    return cluster.members.filter { member in voters.contains { $0.id == member.id.rawValue } }.map { member in
      var health = EndpointHealth(
        endpoint: member.peerURLs.first ?? member.title, took: GoDuration.text(invocation.loop.clock - start))
      let subject: String = "\(member.isWitness ? "the witness" : "member") \(member.title)"
      switch cluster.standing(of: member) {
      case .fit: break
      case .unfit(let reason): health.error = "\(subject) is unfit, because \(reason)"
      case .unknown: health.error = "\(subject) runs, but its progress could not be checked"
      }
      return health
    }
  }
}
