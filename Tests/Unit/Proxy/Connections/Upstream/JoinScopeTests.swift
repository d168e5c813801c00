import EtcdBase
import EtcdProxyHistory
import Testing

@testable import EtcdUpstream

@Suite struct JoinScopeTests {
  /// The hosts that get requests after a survey in which each key of `lists` answers with these members.
  private func routes(_ scope: inout JoinScope, named: [Int], _ lists: [Int: [Int]]) throws -> [Int] {
    func url(_ host: Int, port: Int = 2380) throws -> EndpointURL {
      try EndpointURL(parsing: "http://10.0.0.\(host):\(port)")
    }
    scope.named = Set(try named.map { try url($0) })
    let results: PeerSurvey.Results = try lists.map { peer, hosts in
      let members = try hosts.map {
        try JSONValue([
          "peerURLs": JSONValue(strings: [url($0).text]),
          "clientURLs": JSONValue(strings: [url($0, port: 2379).text]),
        ])
      }
      let list = try MemberList(body: JSONValue.array(members).serialized(), clusterHeader: "1")
      return (try url(peer), .success(PeerSurvey.Reply(list: list, identity: ClusterIdentity(cluster: 1))))
    }
    _ = scope.screen(results)
    return try (1...9).filter { scope.admits(client: try url($0, port: 2379)) }
  }

  private let healthy: [Int: [Int]] = [1: [1, 2, 3], 2: [1, 2, 3], 3: [1, 2, 3]]
  private let withCopy: [Int: [Int]] = [1: [1, 2, 3], 2: [1, 2, 3], 3: [3, 7, 8]]

  @Test func `an address that the name has dropped is used until it fails once`() throws {
    var scope = JoinScope(isDNSName: true)
    for named in [[1, 2, 3], [], [1]] { #expect(try routes(&scope, named: named, healthy) == [1, 2, 3]) }
    #expect(try routes(&scope, named: [1, 2], healthy.filter { $0.key != 3 }) == [1, 2])
    #expect(try routes(&scope, named: [1, 2], healthy) == [1, 2])
    #expect(try routes(&scope, named: [1, 2, 3], healthy) == [1, 2, 3])
  }

  @Test func `the other members outvote a copy behind a stale record`() throws {
    var scope = JoinScope(isDNSName: true)
    #expect(try routes(&scope, named: [1, 2, 3], withCopy) == [1, 2])
  }

  @Test(arguments: [true, false])
  func `learned addresses outlive a seed, unless they have led to a copy`(isDNSName: Bool) throws {
    var scope = JoinScope(isDNSName: isDNSName)
    #expect(try routes(&scope, named: [1], [1: [1, 2, 3]]) == [1, 2, 3])
    #expect(try routes(&scope, named: [1], withCopy) == [1, 2])
    #expect(try routes(&scope, named: [1], [3: [3, 7, 8]]) == [1, 2])
    #expect(try routes(&scope, named: [1], [2: [2, 4, 5]]) == [2, 4, 5])
  }
}
