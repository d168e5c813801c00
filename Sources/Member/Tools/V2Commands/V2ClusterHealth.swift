import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdTransport
import Glibc

/// `cluster-health`: checks the health of every member. As etcd 3.4: etcdctl/ctlv2/command/cluster_health.go.
enum V2ClusterHealth {
  private static let pause = TimeSpan.seconds(10)

  @Sendable static func run(_ run: V2Invocation) throws(V2Failure) {
    let isForever = run.flags.bool("forever")
    let interrupt = SignalWatch(run.loop, SIGINT) { exit(isForever ? 0 : 130) }
    defer { withExtendedLifetime(interrupt) {} }
    let client = try run.unsyncedClient()
    let members: [V2Members.Member]
    do throws(V2Fault) { members = try V2Members.fetch(client) } catch {
      Output.line("cluster may be unhealthy: failed to list members")
      throw .error(.serverError, error)
    }
    while true {
      let healthy = members.filter { isHealthy($0, among: members, client) }.count
      Output.line(
        healthy == members.count
          ? "cluster is healthy" : healthy == 0 ? "cluster is unavailable" : "cluster is degraded")
      guard isForever else {
        if healthy < members.count { throw V2Failure(code: .clusterNotHealthy, text: "") }
        return
      }
      Output.line("\nnext check after 10 second...\n")
      run.loop.pause(pause)
    }
  }

  /// Prints the result. The first URL that replies decides.
  private static func isHealthy(
    _ member: V2Members.Member, among members: [V2Members.Member], _ client: V2Client
  ) -> Bool {
    if let witness: V2Witness = V2Witness(member, among: members, client) {
      Output.line(
        "member \(member.id) is \(witness.isHealthy ? "healthy" : "unhealthy"): it is the witness, and \(witness.state)"
      )
      return witness.isHealthy
    }
    if member.clientURLs.isEmpty {
      Output.line("member \(member.id) is unreachable: no available published client urls")
      return false
    }
    for url in member.clientURLs {
      do throws(V2Fault) {
        let isHealthy: Bool = try health(url, client)
        let word: String = isHealthy ? "healthy" : "unhealthy"
        Output.line("member \(member.id) is \(word): got \(word) result from \(url)")
        return isHealthy
      } catch { Output.line("failed to check the health of member \(member.id) on \(url): \(error)") }
    }
    Output.line(
      "member \(member.id) is unreachable: [\(member.clientURLs.joined(separator: " "))] are all unreachable")
    return false
  }

  private static func health(_ url: String, _ client: V2Client) throws(V2Fault) -> Bool {
    let health: JSONValue? = try page("/health", at: url, client)["health"]
    return health?.string == "true" || health?.bool == true
  }

  static func page(_ path: String, at url: String, _ client: V2Client) throws(V2Fault) -> JSONValue {
    guard let endpoint = try? EndpointURL(parsing: url) else { throw .other("\(url) is no address") }
    let request = Request(
      "GET", path, authority: endpoint.authority, scheme: endpoint.scheme.rawValue)
    switch client.get(endpoint, request, timeout: V2Client.dialTimeout) {
    case .failure(let failure): throw .other("Get \(goQuoted(url + path)): \(failure)")
    case .success(let reply): return try V2Client.json(of: reply)
    }
  }
}
