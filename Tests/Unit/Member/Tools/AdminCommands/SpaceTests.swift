import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdWire
import Testing

@testable import EtcdAdminCommands
@testable import EtcdCLI
@testable import EtcdMemoryNetwork

@Suite struct SpaceTests {
  @Test(arguments: [
    ("/registry/pods/a/b", 2, "/registry/pods/"), ("/registry/pods/a/b", 1, "/registry/"),
    ("/registry/x", 2, "/registry/"),
    ("a/b/c", 1, "a/"), ("a/b/c", 9, "a/b/"), ("abc", 2, ""), ("/", 1, "/"), ("", 1, ""), ("//x", 1, "//"),
  ])
  func `a prefix ends at the slash of its depth, or at the last one`(
    _ key: String, _ depth: Int, _ prefix: String
  ) {
    #expect(PrefixSizes.prefix(of: key.bytes, depth: depth) == prefix.bytes)
  }

  @Test func `sizes are exact where all values were read, and reckoned from a part of them otherwise`() {
    var sizes = PrefixSizes(depth: 1)
    for number in 0..<10 { sizes.add("/big/\(number)".bytes, value: 1_000) }
    for number in 0..<10 { sizes.add("/half/\(number)".bytes, value: number < 5 ? 100 : nil) }
    for number in 0..<10 { sizes.add("/never/\(number)".bytes, value: nil) }
    let (top, rest) = sizes.largest(2)
    #expect(sizes.average == 700)
    #expect(top.map(\.prefix) == ["/big/".bytes, "/never/".bytes])
    #expect(top.map(\.bytes) == [10_060, 7_080] && top.map(\.keys) == [10, 10])
    #expect(rest.keys == 10 && rest.bytes == 1_070)
    #expect(sizes.total.keys == 30 && sizes.total.measured == 15)
  }

  @Test func `prefixes beyond the bound share one line`() {
    var sizes = PrefixSizes(depth: 1)
    for number in 0..<(Limits.Etcdctl.spacePrefixes + 5) { sizes.add("\(number)/x".bytes, value: 1) }
    sizes.add("0/y".bytes, value: 1)
    #expect(sizes.others.keys == 5)
    #expect(sizes.largest(1).top.first?.prefix == "0/".bytes)
    #expect(sizes.largest(1).rest.keys == Int64(Limits.Etcdctl.spacePrefixes + 4))
  }

  @Test func `a metric is read from a page of them`() {
    let page = "# HELP q x\nquota_bytes_total 7\nquota_bytes 2.147483648e+09\nother{a=\"b\"} 1\n".bytes
    #expect(ClusterPlaces.metric("quota_bytes", in: page) == 2_147_483_648)
    #expect(ClusterPlaces.metric("other", in: page) == nil && ClusterPlaces.metric("quota", in: page) == nil)
  }

  @Test func `the quota is the one that the member's status tells`() throws {
    let loop = EventLoop()
    let network = MemoryNetwork(loop)
    // It serves no metrics.
    let member = try LocalServer(loop) { exchange, path, _ in
      let status = StatusResponse(
        header: ResponseHeader(memberID: 7), dbSize: 250, dbSizeInUse: 100, dbSizeQuota: 1_000)
      let members = MemberListResponse(members: [ClusterMember(id: 7, name: "m1")])
      exchange.replyUnary(
        path.hasSuffix("/Status") ? status.encoded() : path.hasSuffix("/MemberList") ? members.encoded() : [])
    }
    let printed = try Printed {
      try Invocation(["--endpoints", member.endpoint, "space", "--no-keys"], on: loop).run()
    }
    #expect(
      printed.output.contains("\n\(member.endpoint), 7, m1, 250 B, 100 B, 1.0 kB, 25%, \n"), "\(printed.output)"
    )
    withExtendedLifetime((network, member)) {}
  }

  @Test func `the greatest size in a status is printed`() {
    let place = ClusterPlaces.Place(
      member: ClusterMember(id: 7), response: ("a:1", StatusResponse(dbSize: .max)))
    let report = SpaceReport(members: [SpaceReport.Member(place: place, alarms: [], quotaBytes: 1_000)])
    #expect(report.text.contains("a:1, 7, , \(sizeText(Int64.max)), "))
  }

  @Test func `a member whose status has no quota is asked for its metrics`() throws {
    let cluster = try ScriptedCluster()
    cluster.replies["GET /metrics"] = (200, "etcd_server_quota_backend_bytes 2.147483648e+09\n")
    let invocation = try Invocation(["space"], on: cluster.loop)
    #expect(try ClusterPlaces.quota(StatusResponse(), at: ScriptedCluster.first, invocation) == 2_147_483_648)
    cluster.replies = [:]
    #expect(try ClusterPlaces.quota(StatusResponse(), at: ScriptedCluster.first, invocation) == nil)
  }

  @Test func `progress shows itself after a while, then now and then, and leaves nothing`() {
    final class Screen { var texts: [String] = [] }
    let screen = Screen()
    let progress = Progress(isShown: true) { screen.texts.append($0) }
    for step in 0..<12 {
      progress.show(at: Instant(nanoseconds: Int64(step) * 100_000_000)) { "\(step)" }
    }
    progress.clear()
    progress.clear()
    let start = "\r\u{1B}[K"
    #expect(screen.texts == ["5", "7", "9", "11", ""].map { start + $0 })
    let hidden = Progress(isShown: false) { screen.texts.append($0) }
    hidden.show(at: Instant(nanoseconds: 9_000_000_000)) { "never" }
    hidden.clear()
    #expect(screen.texts.count == 5)
  }
}
