import EtcdBase
import Testing

@testable import EtcdProxyServer
@testable import EtcdUpstream

@Suite struct ProxyConfigurationTests {
  private static let timings: String =
    "proxy --endpoints=a:1 --dial-timeout=500ms --failure-wait=9s --write-timeout=700ms --read-timeout=800ms --refresh-interval=900ms"

  @Test(arguments: [
    "--proxy=readonly --proxy-dial-timeout=500 --proxy-failure-wait=9000 --proxy-write-timeout=700 "
      + "--proxy-read-timeout=800 --proxy-refresh-interval=900",
    timings + " --namespace=n/", timings + " --share", timings + " --mirror=all",
  ])
  func `a timing that the user sets applies with every feature`(line: String) throws {
    let made = try configuration(line)
    let upstream = made.upstream
    let times = [
      upstream.dialTimeout, upstream.timings.failureWait, upstream.writeTimeout, upstream.readTimeout,
      made.source.refreshInterval,
    ]
    #expect(times.map(\.milliseconds) == [500, 9_000, 700, 800, 900])
    #expect(upstream.sharedDialTimeout == nil && upstream.sharedWriteTimeout == nil)
  }

  @Test(arguments: ["--proxy=on", "proxy --endpoints=a:1 --share", "grpc-proxy start"])
  func `connections for a single request have the same default timeouts everywhere`(line: String) throws {
    let upstream = try configuration(line).upstream
    #expect(upstream.dialTimeout == .seconds(1) && upstream.writeTimeout == .seconds(5))
  }

  @Test(arguments: [
    ("--proxy=on", 5_000), ("grpc-proxy start", 2_000), ("gateway start", 1_000),
    ("gateway start --retry-delay=0", 300_000),
  ])
  func `each command line has its own failure wait`(line: String, milliseconds: Int64) throws {
    #expect(try configuration(line).upstream.timings.failureWait == .milliseconds(milliseconds))
  }

  @Test(
    arguments: ["", "--share", "--mirror=all", "--tcp", "--namespace=n"],
    ["--endpoints=a:1", "--join=p", "--discovery-srv=d"])
  func `the defaults of the manual hold with every source of members`(mode: String, source: String) throws {
    let upstream = try configuration("proxy \(mode) \(source)").upstream
    let wait: Int64 = ["": 5_000, "--mirror=all": 500, "--tcp": 1_000][mode] ?? 2_000
    #expect(upstream.timings.failureWait == .milliseconds(wait))
    #expect(upstream.dialTimeout == .seconds(mode == "--tcp" ? 5 : 1) && upstream.sharedDialTimeout == nil)
    #expect(upstream.writeTimeout == .seconds(mode == "--tcp" ? 0 : 5))
    let set = try configuration("proxy \(mode) \(source) --failure-wait=5s --dial-timeout=1s").upstream
    #expect(set.timings.failureWait == .seconds(5) && set.dialTimeout == .seconds(1))
  }

  @Test func `the check finds bad endpoints and missing files`() throws {
    func check(_ flags: String) throws {
      _ = try ProxyConfiguration.checked(
        proxySettings(flags.split(separator: " ").map(String.init)))
    }
    try check("grpc-proxy start --endpoints=10.0.0.4:2379")
    for flags in [
      "grpc-proxy start --endpoints=", "grpc-proxy start --endpoints=10.0.0.1:port",
      "grpc-proxy start --endpoints=https://10.0.0.1:2379 --cacert=/missing",
      "proxy --join=peers --peer-trusted-ca-file=/missing",
    ] {
      #expect(throws: (any Error).self) { try check(flags) }
    }
  }
}
