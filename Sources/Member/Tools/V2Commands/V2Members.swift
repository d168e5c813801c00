import EtcdBase
import EtcdCLI
import EtcdTransport

/// `member` of the v2 mode, and the requests about members. As etcd 3.4: client/members.go.
enum V2Members {
  struct Member {
    var id: String
    var name: String
    var peerURLs: [String]
    var clientURLs: [String]

    init(_ json: JSONValue) {
      id = json["id"]?.string ?? ""
      name = json["name"]?.string ?? ""
      peerURLs = json["peerURLs"]?.array?.compactMap(\.string) ?? []
      clientURLs = json["clientURLs"]?.array?.compactMap(\.string) ?? []
    }
  }

  static func fetch(_ client: V2Client) throws(V2Fault) -> [Member] {
    try client.json("GET", "/v2/members")["members"]?.array?.map(Member.init) ?? []
  }

  @Sendable static func list(_ run: V2Invocation) throws(V2Failure) {
    let client = try run.client(arguments: 0)
    let members = try V2Failure.plainly(fetch(client))
    let leader: Member = try V2Failure.plainly(
      Member(client.json("GET", "/v2/members/leader")), prefix: "Failed to get leader:  ")
    for member in members {
      let peers = member.peerURLs.joined(separator: ",")
      if member.name.isEmpty {
        Output.line("\(member.id)[unstarted]: peerURLs=\(peers)")
      } else {
        let clients = member.clientURLs.joined(separator: ",")
        let role: String = V2Witness(member, among: members, client) == nil ? "" : " isWitness=true"
        Output.line(
          "\(member.id): name=\(member.name) peerURLs=\(peers) clientURLs=\(clients) isLeader=\(member.id == leader.id)\(role)"
        )
      }
    }
  }

  @Sendable static func add(_ run: V2Invocation) throws(V2Failure) {
    let client = try run.client(arguments: 2, "Provide a name and a single member peerURL")
    let name = run.words[0]
    let added: Member = try V2Failure.plainly(
      Member(client.json("POST", "/v2/members", peers([run.words[1]]), good: [201]) { $0 == 409 }))
    let members: [Member] = try V2Failure.plainly(fetch(client))
    Output.line("Added member named \(name) with ID \(added.id) to cluster")
    let cluster = members.flatMap { member in
      member.peerURLs.map { "\(member.id == added.id ? name : member.name)=\($0)" }
    }
    Output.line("")
    Output.line("ETCD_NAME=\(goQuoted(name))")
    Output.line("ETCD_INITIAL_CLUSTER=\(goQuoted(cluster.joined(separator: ",")))")
    Output.line("ETCD_INITIAL_CLUSTER_STATE=\"existing\"")
  }

  @Sendable static func remove(_ run: V2Invocation) throws(V2Failure) {
    let client = try run.client(arguments: 1, "Provide a single member ID")
    let id = run.words[0]
    let members: [Member] = try V2Failure.plainly(
      fetch(client), prefix: "Error while verifying ID against known members: ")
    for member in members where member.name == id {
      Output.errorLine(
        "Found a member named \(member.name); if this is correct, please use its ID, eg:\n"
          + "\tetcdctl member remove \(member.id)")
    }
    guard members.contains(where: { $0.id == id }) else {
      throw .plain("Couldn't find a member in the cluster with an ID of \(id).")
    }
    do throws(V2Fault) {
      let reply = try client.perform(V2Client.Query(method: "DELETE", path: "/v2/members/" + id))
      guard reply.status == 204 || reply.status == 410 else {
        throw .other("unexpected status code \(reply.status)")
      }
    } catch { throw .plain("Received an error trying to remove member \(id): \(error)") }
    Output.line("Removed member \(id) from cluster")
  }

  @Sendable static func update(_ run: V2Invocation) throws(V2Failure) {
    let client = try run.client(
      arguments: 2,
      "Provide an ID and a list of comma separated peerURL (0xabcd http://example.com,http://example1.com)")
    let id = run.words[0]
    let urls = run.words[1].split(separator: ",", omittingEmptySubsequences: false).map(String.init)
    _ = try V2Failure.plainly(
      client.json("PUT", "/v2/members/" + id, peers(urls), good: [204]) { $0 == 404 || $0 == 409 })
    Output.line("Updated member with ID \(id) in cluster")
  }

  /// Returns `{"peerURLs":[...]}`. Throws if a URL is invalid.
  private static func peers(_ urls: [String]) throws(V2Fault) -> JSONValue {
    JSONValue(["peerURLs": JSONValue(strings: try V2Client.urls(urls).sorted().map(\.text))])
  }
}
