import EtcdBase
import Testing

@testable import EtcdProxyServer
@testable import EtcdUpstream

@Suite struct ProxyConfigurationTests {
  @Test(arguments: ["", "--proxy-namespace=n/", "--proxy-share", "--proxy-mirror=all"])
  func `a timing that the user sets applies with every feature`(feature: String) throws {
    let made = try configuration(
      "--proxy=readonly --proxy-dial-timeout=500 --proxy-failure-wait=9000 --proxy-write-timeout=700 "
        + "--proxy-read-timeout=800 --proxy-refresh-interval=900 " + feature)
    let upstream = made.upstream
    let times = [
      upstream.dialTimeout, upstream.timings.failureWait, upstream.writeTimeout, upstream.readTimeout,
      made.source.refreshInterval,
    ]
    #expect(times.map(\.milliseconds) == [500, 9_000, 700, 800, 900])
    #expect(upstream.sharedDialTimeout == nil && upstream.sharedWriteTimeout == nil)
  }

  @Test(arguments: ["--proxy=on", "--proxy=on --proxy-share", "grpc-proxy start"])
  func `connections for a single request have the same default timeouts everywhere`(line: String) throws {
    let upstream = try configuration(line).upstream
    #expect(upstream.dialTimeout == .seconds(1) && upstream.writeTimeout == .seconds(5))
  }

  @Test(arguments: [
    ("--proxy=on", 5_000), ("--proxy=on --proxy-share", 2_000), ("grpc-proxy start --mirror=all", 500),
    ("gateway start", 1_000),
    ("gateway start --retry-delay=0", 300_000),
  ])
  func `each command line has its own failure wait`(line: String, milliseconds: Int64) throws {
    #expect(try configuration(line).upstream.timings.failureWait == .milliseconds(milliseconds))
  }

  @Test func `the check finds bad endpoints and missing files`() throws {
    try configuration("grpc-proxy start --endpoints=10.0.0.4:2379").check()
    for flags in [
      "--endpoints=", "--endpoints=10.0.0.1:port", "--endpoints=https://10.0.0.1:2379 --cacert=/missing",
      "--join=peers --peer-trusted-ca-file=/missing",
    ] {
      #expect(throws: (any Error).self) { try configuration("grpc-proxy start " + flags).check() }
    }
  }
}
