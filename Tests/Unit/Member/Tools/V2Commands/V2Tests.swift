import EtcdBase
import EtcdConfig
import Testing

@testable import EtcdV2Commands

private struct Outcome: Equatable {
  var code: Int32 = 0
  var output = ""
  var errors = ""
}

private let (first, second, dead) = (ScriptedCluster.first, ScriptedCluster.second, ScriptedCluster.dead)

extension ScriptedCluster {
  /// Runs a command line of the v2 mode, whose words are separated by blanks.
  fileprivate func run(_ line: String, at endpoints: String = ScriptedCluster.first, syncs: Bool = false) throws
    -> Outcome
  {
    let words =
      ["--endpoints", endpoints] + (syncs ? [] : ["--no-sync"]) + line.split(separator: " ").map(String.init)
    var code: Int32 = 0
    let printed = try Printed { code = V2Etcdctl.run(words.map { Argument($0) }, on: loop) }
    return Outcome(code: code, output: printed.output, errors: printed.errors)
  }

  /// `m1`, `m2` and so on with these client URLs. An empty one stands for a member that has not started.
  fileprivate func setMembers(_ urls: String...) {
    let members = urls.enumerated().map { index, url in
      let rest = url.isEmpty ? "" : #","name":"m\#(index + 1)","clientURLs":["\#(url)"]"#
      return #"{"id":"a\#(index + 1)","peerURLs":["http://127.0.0.1:238\#(index)"]\#(rest)}"#
    }
    replies["GET /v2/members"] = (200, #"{"members":[\#(members.joined(separator: ","))]}"#)
  }
}

@Suite struct V2KeysTests {
  private let cluster: ScriptedCluster
  private let changed =
    #"{"action":"set","node":{"key":"/a","value":"<1>","expiration":"2030-01-01T00:00:00Z","ttl":5,"modifiedIndex":8,"#
    + #""createdIndex":7},"prevNode":{"key":"/a","value":"0","modifiedIndex":3,"createdIndex":2}}"#

  init() throws { cluster = try ScriptedCluster() }

  @Test(arguments: [
    ("get a", "GET /v2/keys/a?quorum=false&recursive=false&sorted=false", ""),
    ("get a -q --sort", "GET /v2/keys/a?quorum=true&recursive=false&sorted=true", ""),
    ("ls -r", "GET /v2/keys/?quorum=false&recursive=true&sorted=false", ""),
    ("set a x&y --ttl 5", "PUT /v2/keys/a", "ttl=5&value=x%26y"),
    ("set -- a -1", "PUT /v2/keys/a", "value=-1"),
    ("set /b/../é 1", "PUT /v2/keys/%C3%A9", "value=1"),
    ("set --swap-with-value 0 --swap-with-index 3 a 1", "PUT /v2/keys/a?prevIndex=3&prevValue=0", "value=1"),
    ("mk a 1", "PUT /v2/keys/a?prevExist=false", "value=1"),
    ("mk --in-order a 1", "POST /v2/keys/a", "value=1"),
    ("update a 1", "PUT /v2/keys/a?prevExist=true", "value=1"),
    ("mkdir d/", "PUT /v2/keys/d/?dir=true&prevExist=false", ""),
    ("setdir d --ttl 9", "PUT /v2/keys/d?dir=true", "ttl=9"),
    ("updatedir d", "PUT /v2/keys/d?dir=true&prevExist=true", ""),
    ("rm a --with-value 1 --with-index 4", "DELETE /v2/keys/a?prevIndex=4&prevValue=1", ""),
    ("rm -r --dir d", "DELETE /v2/keys/d?dir=true&recursive=true", ""),
    ("rmdir d", "DELETE /v2/keys/d?dir=true", ""),
    ("watch a --after-index 4", "GET /v2/keys/a?recursive=false&wait=true&waitIndex=5", ""),
  ])
  func `each command sends the request of the original`(line: String, request: String, body: String) throws {
    cluster.replies[String(request.prefix { $0 != "?" })] = (200, changed)
    let outcome = try cluster.run(line)
    #expect(outcome.code == 0, "\(outcome)")
    #expect(cluster.requests.map(\.line) == [request] && cluster.requests.map(\.body) == [body])
  }

  @Test func `a reply is printed in the format of --output`() throws {
    cluster.replies["PUT /v2/keys/a"] = (200, changed)
    #expect(try cluster.run("set a 1") == Outcome(output: "<1>\n"))
    let extended = "Key: /a\nCreated-Index: 7\nModified-Index: 8\nPrevNode.Value: 0\nTTL: 5\nIndex: 9\n\n<1>\n"
    #expect(try cluster.run("-o extended set a 1") == Outcome(output: extended))
    let json =
      #"{"action":"set","node":{"key":"/a","value":"\u003c1\u003e","nodes":null,"createdIndex":7,"modifiedIndex":8,"#
      + #""expiration":"2030-01-01T00:00:00Z","ttl":5},"prevNode":{"key":"/a","value":"0","nodes":null,"createdIndex":2,"#
      + #""modifiedIndex":3}}"#
    #expect(try cluster.run("-o json set a 1") == Outcome(output: json + "\n"))
    #expect(try cluster.run("-o xml set a 1") == Outcome(errors: "Unsupported output format: xml\n"))
  }

  @Test func `a directory is listed by ls and refused by get`() throws {
    let nodes = #"[{"key":"/d/e","dir":true,"nodes":[{"key":"/d/e/f"}]},{"key":"/d/g"}]"#
    cluster.replies["GET /v2/keys/d"] = (
      200, #"{"action":"get","node":{"key":"/d","dir":true,"nodes":\#(nodes)}}"#
    )
    #expect(try cluster.run("ls d -r") == Outcome(output: "/d/e\n/d/e/f\n/d/g\n"))
    #expect(try cluster.run("ls d -r -p") == Outcome(output: "/d/e/\n/d/e/f\n/d/g\n"))
    #expect(try cluster.run("get d") == Outcome(code: 1, errors: "/d: is a directory\n"))
  }

  @Test func `a removal prints the old value, and a recursive watch the action`() throws {
    cluster.replies["DELETE /v2/keys/a"] = (
      200, #"{"action":"delete","node":{"key":"/a"},"prevNode":{"value":"0"}}"#
    )
    #expect(try cluster.run("rm a") == Outcome(output: "PrevNode.Value: 0\n"))
    cluster.replies["GET /v2/keys/"] = (200, changed)
    #expect(try cluster.run("watch -r /") == Outcome(output: "[set] /a\n<1>\n"))
  }

  @Test(arguments: [
    (
      404, #"{"errorCode":100,"message":"Key not found","cause":"/a","index":3}"#,
      "100: Key not found (/a) [3]"
    ),
    (200, "", "client: response body is empty"),
    (
      404, "404 page not found",
      "client: response is invalid json. The endpoint is probably not valid etcd cluster endpoint"
    ),
  ])
  func `an error of the server, and a reply that is none, end with code 4`(
    status: Int, body: String, text: String
  ) throws {
    cluster.replies["GET /v2/keys/a"] = (status, body)
    #expect(try cluster.run("get a") == Outcome(code: 4, errors: "Error:  \(text)\n"))
  }
}

@Suite struct V2CommandLineTests {
  private let cluster: ScriptedCluster

  init() throws { cluster = try ScriptedCluster() }

  @Test(arguments: [
    ("get", 1, "Error:  key required"), ("exec-watch a", 1, "Error:  key and command to exec required"),
    ("nonsense", 3, "No help topic for 'nonsense'"),
    ("member help nonsense", 3, "No help topic for 'nonsense'"),
    ("--nonsense get a", 1, "flag provided but not defined: -nonsense"),
    ("set --ttl x a 1", 1, "invalid value \"x\" for flag -ttl: parse error"),
    ("member list a", 1, "No arguments accepted"),
    ("member add a", 1, "Provide a name and a single member peerURL"),
    ("member add a b", 1, "URL scheme must be http, https, unix, or unixs: b"),
    ("user get", 1, "Please provide a username"),
    ("user grant a", 1, "No roles specified; please use `--roles`"),
    ("role grant r --read", 1, "No path specified; please use `--path`"),
    ("role grant r --read --path /a/../b", 1, "Not canonical path; please use `--path=/b`"),
    (
      "role grant r --read --write --path /a", 1,
      "Please specify exactly one of --read, --write or --readwrite"
    ),
    ("backup --backup-dir b", 1, "--data-dir is missing"),
  ])
  func `a wrong command line has the original's text and exit code, and sends nothing`(
    line: String, code: Int32, text: String
  ) throws {
    let outcome = try cluster.run(line)
    #expect(outcome.code == code && outcome.errors == text + "\n", "\(outcome)")
    #expect(cluster.requests.isEmpty)
  }

  @Test func `help pages have the layout of the original's parser`() throws {
    let page = """
      NAME:
         etcdctl mkdir - make a new directory

      USAGE:
         etcdctl mkdir [command options] <key>

      OPTIONS:
         --ttl value  key time-to-live in seconds (default: 0)

      """
    #expect(try cluster.run("mkdir -h") == Outcome(output: page + "   \n"))
    #expect(try cluster.run("help mkdir") == Outcome(output: page + "   \n"))
    #expect(try cluster.run("auth").output.contains("COMMANDS:\n   enable   enable auth access controls\n"))
    #expect(try cluster.run("").output.contains("\nGLOBAL OPTIONS:\n   --debug  "))
    #expect(try cluster.run("-v") == Outcome(output: "etcdctl version: \(etcdVersion)\nAPI version: 2\n"))
  }
}

@Suite struct V2EndpointTests {
  private let cluster: ScriptedCluster

  init() throws {
    cluster = try ScriptedCluster()
    cluster.replies["GET /v2/keys/a"] = (200, #"{"action":"get","node":{"key":"/a","value":"1"}}"#)
  }

  @Test func `requests go to the URLs that the members advertise`() throws {
    cluster.setMembers(second)
    #expect(try cluster.run("get a", at: "127.0.0.1:2379", syncs: true) == Outcome(output: "1\n"))
    #expect(cluster.requests.map(\.member) == [first, second])
  }

  @Test func `a cluster without client URLs is refused with advice`() throws {
    cluster.setMembers("")
    let outcome = try cluster.run("get a", syncs: true)
    #expect(
      outcome.code == 4
        && outcome.errors.hasPrefix("etcd cluster has no published client endpoints.\nTry '--no-sync'"))
  }

  @Test func `a member that is down or has no leader is passed over`() throws {
    cluster.leaderless = [first]
    // The order of the endpoints is random.
    for _ in 0..<10 {
      #expect(try cluster.run("get a", at: "\(dead),\(first),\(second)") == Outcome(output: "1\n"))
    }
  }

  @Test func `a read is sent to every member, a removal only once`() throws {
    for method in ["GET", "DELETE"] { cluster.replies[method + " /v2/keys/a"] = (503, "") }
    let removal = try cluster.run("rm a", at: "\(first),\(second)")
    let member = try #require(cluster.requests.first).member
    #expect(removal == Outcome(code: 4, errors: "Error:  client: etcd member \(member) has no leader\n"))
    #expect(cluster.requests.map(\.line) == ["GET /version", "DELETE /v2/keys/a"])
    #expect(try cluster.run("get a", at: "\(first),\(second)").code == 4 && cluster.requests.count == 4)
  }

  @Test(arguments: [(500, 1), (502, 1), (503, 1), (501, 2)])
  func `a write goes to another member only after a readonly proxy's refusal`(status: Int, count: Int) throws {
    cluster.replies["PUT /v2/keys/a"] = (status, "")
    #expect(try cluster.run("set a 1", at: "\(first),\(second)").code == 4)
    #expect(cluster.requests.count { $0.line.hasPrefix("PUT") } == count)
  }

  @Test func `if nobody listens, the exit code is 2 and the error says what to do`() throws {
    let outcome = try cluster.run("get a", at: dead, syncs: true)
    #expect(outcome.code == 2, "\(outcome)")
    #expect(
      outcome.errors.hasPrefix(
        "Error:  client: etcd cluster is unavailable or misconfigured; error #0: dial tcp"))
    #expect(outcome.errors.contains("\n  \(dead): nobody listens there"), "\(outcome)")
  }

  @Test func `the user goes into the request, and --debug shows the request as a command`() throws {
    let outcome = try cluster.run("-u root:a:b --debug get a")
    #expect(cluster.requests.first?.headers["authorization"] == "Basic cm9vdDphOmI=")
    let command = "cURL Command: curl -X GET \(first)/v2/keys/a?quorum=false&recursive=false&sorted=false"
    #expect(outcome.errors == "Cluster-Endpoints: \(first)\n\(command)\n")
  }

  @Test func `cluster-health asks every member, and ends with code 5 unless all are healthy`() throws {
    cluster.replies["GET /health"] = (200, #"{"health":"true"}"#)
    cluster.setMembers(first)
    let healthy = "member a1 is healthy: got healthy result from \(first)\n"
    #expect(try cluster.run("cluster-health") == Outcome(output: healthy + "cluster is healthy\n"))
    cluster.setMembers(first, "")
    let rest = "member a2 is unreachable: no available published client urls\ncluster is degraded\n"
    #expect(try cluster.run("cluster-health") == Outcome(code: 5, output: healthy + rest))
    cluster.replies["GET /health"] = (503, #"{"health":"false"}"#)
    cluster.setMembers(second)
    let unhealthy = "member a1 is unhealthy: got unhealthy result from \(second)\ncluster is unavailable\n"
    #expect(try cluster.run("cluster-health") == Outcome(code: 5, output: unhealthy))
  }
}

@Suite struct V2MembersAndUsersTests {
  private let cluster: ScriptedCluster

  init() throws {
    cluster = try ScriptedCluster()
    cluster.setMembers(first, "")
  }

  @Test func `the list of members names the leader and those that have not started`() throws {
    #expect(
      try cluster.run("member list")
        == Outcome(code: 1, errors: "Failed to get leader:  unexpected status code 404\n"))
    cluster.replies["GET /v2/members/leader"] = (200, #"{"id":"a1"}"#)
    let lines =
      "a1: name=m1 peerURLs=http://127.0.0.1:2380 clientURLs=\(first) isLeader=true\n"
      + "a2[unstarted]: peerURLs=http://127.0.0.1:2381\n"
    #expect(try cluster.run("member list") == Outcome(output: lines))
  }

  @Test func `a new member gets its variables, and a refusal has the server's message`() throws {
    cluster.replies["POST /v2/members"] = (201, #"{"id":"a2"}"#)
    let text = """
      Added member named m2 with ID a2 to cluster

      ETCD_NAME="m2"
      ETCD_INITIAL_CLUSTER="m1=http://127.0.0.1:2380,m2=http://127.0.0.1:2381"
      ETCD_INITIAL_CLUSTER_STATE="existing"

      """
    #expect(try cluster.run("member add m2 http://127.0.0.1:2381") == Outcome(output: text))
    #expect(cluster.requests.first?.body == #"{"peerURLs":["http://127.0.0.1:2381"]}"#)
    #expect(cluster.requests.first?.headers["content-type"] == "application/json")
    cluster.replies["POST /v2/members"] = (409, #"{"message":"peerURL exists"}"#)
    #expect(
      try cluster.run("member add m2 http://127.0.0.1:2381") == Outcome(code: 1, errors: "peerURL exists\n"))
  }

  @Test func `a member is removed by its ID, never by its name`() throws {
    cluster.replies["DELETE /v2/members/a1"] = (204, "")
    let byName = try cluster.run("member remove m1")
    #expect(
      byName.code == 1 && byName.errors.contains("\tetcdctl member remove a1\n") && cluster.requests.count == 1)
    #expect(try cluster.run("member remove a1") == Outcome(output: "Removed member a1 from cluster\n"))
  }

  @Test(arguments: [
    (
      "user add u:p:q", "PUT /v2/auth/users/u", #"{"user":"u","password":"p:q","roles":null}"#,
      "User u created"
    ),
    (
      "user grant u --roles a --roles b", "PUT /v2/auth/users/u",
      #"{"user":"u","roles":null,"grant":["a","b"]}"#, "User u updated"
    ),
    ("user remove u", "DELETE /v2/auth/users/u", "", "User u removed"),
    ("auth enable", "PUT /v2/auth/enable", "", "Authentication Enabled"),
    ("auth disable", "DELETE /v2/auth/enable", "", "Authentication Disabled"),
  ])
  func `changes of users send the JSON of the original`(
    line: String, request: String, body: String, text: String
  ) throws {
    cluster.replies[request] = (200, "")
    #expect(try cluster.run(line) == Outcome(output: text + "\n"))
    #expect(cluster.requests.map(\.body) == [body])
    cluster.replies[request] = (401, #"{"message":"Insufficient credentials"}"#)
    #expect(try cluster.run(line) == Outcome(code: 1, errors: "Insufficient credentials\n"))
  }

  @Test func `a role is shown with its paths, is not added twice, and a grant that changes nothing says so`()
    throws
  {
    let role = #"{"role":"r","permissions":{"kv":{"read":["/a"],"write":[]}}}"#
    cluster.replies["GET /v2/auth/roles/r"] = (200, role)
    cluster.replies["PUT /v2/auth/roles/r"] = (200, role)
    #expect(try cluster.run("role get r") == Outcome(output: "Role: r\nKV Read:\n\t/a\nKV Write:\n"))
    #expect(try cluster.run("role add r") == Outcome(code: 1, errors: "Role r already exists\n"))
    #expect(
      try cluster.run("role grant r --read --path /a")
        == Outcome(output: "Role unchanged; already grantedRole r updated\n"))
    let grant =
      #"{"role":"r","permissions":{"kv":{"read":null,"write":null}},"grant":{"kv":{"read":["/a"],"write":null}}}"#
    #expect(cluster.requests.last?.body == grant)
  }
}
