import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMemoryNetwork
import EtcdMonitoring
import EtcdPlatform
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdV2Tree
import EtcdWire
import Testing

@testable import EtcdMemberServices
@testable import EtcdMemoryMember

/// Changes of members, remembered and not made.
private final class MemberChanges: ClusterChanges {
  var result: Result<[MemberRecord], RPCStatus> = .success([])
  private(set) var added: [MemberRecord] = []

  func addMember(_ record: MemberRecord, _ done: @escaping MembershipCompletion) {
    added.append(record)
    done(result)
  }
  func removeMember(_ target: MemberID, _ done: @escaping MembershipCompletion) { done(result) }
  func updateMember(_ target: MemberID, peerURLs: [String], _ done: @escaping MembershipCompletion) {
    done(result)
  }
  func promote(_ target: MemberID, _ done: @escaping MembershipCompletion) { done(result) }
  func downgrade(
    _ request: DowngradeRequest, _ done: @escaping (Result<DowngradeResponse, RPCStatus>) -> Void
  ) { done(.failure(.noInflightDowngrade)) }
  func transferLeadership(to target: MemberID, _ done: @escaping (Bool) -> Void) { done(false) }
}

/// The v2 API of a member that decides alone, in memory.
private final class V2Bench {
  let replica = MemoryReplica(members: [
    MemberRecord(
      id: MemberID(0x8e9e_05c5_2164_694d), peerURLs: ["http://a:2380"], name: "a", clientURLs: ["http://a:2379"]
    )
  ])
  let changes = MemberChanges()
  let api: V2API
  let server: MemoryClient

  init() throws {
    var settings = Settings.defaults
    settings.name = "a"
    let context = replica.context(settings)
    api = V2API(
      context, requests: replica, members: changes,
      Authorizer(context, tokens: try TokenProvider(settings, .silent)),
      AppendStats(wall: 0, clock: context.loop.clock))
    var table = PageTable()
    api.install(in: &table)
    server = MemoryClient(table)
  }
}

@Suite struct V2APITests {
  private let bench: V2Bench
  private var server: MemoryClient { bench.server }

  init() throws { bench = try V2Bench() }

  @Test func `a key is created, read, changed and deleted`() {
    let created = server.form("PUT", "/v2/keys/a", "value=1")
    #expect(created.status == 201)
    #expect(created.body.hasPrefix(#"{"action":"set","node":{"key":"/a","value":"1""#), "\(created.body)")
    #expect(created.head.contains("X-Etcd-Index: ") && created.head.contains("X-Raft-Term: 2"))
    #expect(created.head.contains("X-Etcd-Cluster-Id: cdf8"), "\(created.head)")
    #expect(server.request("GET", "/v2/keys/a").body.contains(#""value":"1""#))
    #expect(server.form("PUT", "/v2/keys/a", "value=2&prevValue=1").status == 200)
    #expect(server.form("PUT", "/v2/keys/a", "value=3&prevValue=1").status == 412)
    #expect(server.request("DELETE", "/v2/keys/a").status == 200)
    let missing = server.request("GET", "/v2/keys/a")
    #expect(missing.status == 404 && missing.body.contains(#""errorCode":100"#), "\(missing.body)")
  }

  @Test func `requests are counted by method, failures by status`() {
    _ = server.form("PUT", "/v2/keys/a", "value=1")
    _ = server.request("GET", "/v2/keys/a")
    _ = server.request("GET", "/v2/keys/b")
    let metrics = bench.api.metrics.requests
    #expect(metrics["PUT"]?.received == 1 && metrics["PUT"]?.durations.count == 1)
    #expect(metrics["GET"]?.received == 2 && metrics["GET"]?.failed == [404: 1])
  }

  @Test func `a long poll is answered by the next change of its key`() {
    #expect(server.request("GET", "/v2/keys/a?wait=true").body.isEmpty)
    let other = MemoryClient(server.connection.context.handler)
    #expect(other.form("PUT", "/v2/keys/b", "value=1").status == 201)
    bench.api.watches.deliver()
    #expect(server.output().isEmpty)
    #expect(other.form("PUT", "/v2/keys/a", "value=2").status == 201)
    bench.api.watches.deliver()
    #expect(String(utf8: server.output()).contains(#""value":"2""#))
    #expect(bench.replica.stateMachine.v2.watcherCount == 0)
  }

  @Test func `a full disk refuses writes and still takes deletions`() {
    _ = server.form("PUT", "/v2/keys/a", "value=1")
    bench.replica.refusesWrites = true
    let refused = server.form("PUT", "/v2/keys/a", "value=2")
    #expect(refused.status == 500 && refused.body.contains("database space exceeded"), "\(refused.body)")
    #expect(server.request("GET", "/v2/keys/a").body.contains(#""value":"1""#))
    #expect(server.request("DELETE", "/v2/keys/a").status == 200)
  }

  @Test func `a request that the log does not take fails with code 300`() {
    bench.replica.failure = .noLeader
    let reply = server.form("PUT", "/v2/keys/a", "value=1")
    #expect(reply.status == 500 && reply.body.contains(#""errorCode":300"#), "\(reply.body)")
  }

  @Test func `members are listed, and a new one needs its own address`() {
    let list = server.request("GET", "/v2/members")
    #expect(list.status == 200 && list.body.contains(#""id":"8e9e05c52164694d","name":"a""#), "\(list.body)")
    #expect(server.request("GET", "/v2/members/leader").body.contains("8e9e05c52164694d"))
    #expect(server.request("GET", "/v2/machines").body == "http://a:2379")
    let json = ["Content-Type: application/json"]
    #expect(
      server.request("POST", "/v2/members", json, body: #"{"peerURLs":["http://b:2380"]}"#.bytes).status == 201)
    #expect(bench.changes.added.map(\.peerURLs) == [["http://b:2380"]])
    bench.changes.result = .failure(.peerURLExists)
    #expect(
      server.request("POST", "/v2/members", json, body: #"{"peerURLs":["http://a:2380"]}"#.bytes).status == 409)
    #expect(server.request("POST", "/v2/members", json, body: "{}".bytes).status == 400)
    #expect(server.request("POST", "/v2/members", body: "{}".bytes).status == 415)
  }

  @Test func `the page of the leader is refused by a follower`() {
    #expect(
      server.request("GET", "/v2/stats/leader").body.hasPrefix(#"{"leader":"8e9e05c52164694d","followers":{}"#))
    bench.replica.isLeader = false
    #expect(server.request("GET", "/v2/stats/leader").status == 403)
    #expect(server.request("GET", "/v2/stats/self").body.contains(#""name":"a""#))
  }
}
