import EtcdBase
import Testing

@testable import EtcdCLI
@testable import EtcdDiscovery

@Suite struct DNSEndpointsTests {
  @Test func `records that have named only TLS endpoints never lead to plain text`() throws {
    let records = DNSEndpoints(
      domain: "d", serviceName: "", acceptsInsecure: true, fallback: .success(["http://fallback:1"]))
    func urls(_ kinds: Bool...) throws -> [String] {
      let endpoints = kinds.map { SRVEndpoints.Endpoint(isSecure: $0, host: "m", port: 1) }
      return try records.endpoints(from: .success(SRVEndpoints(endpoints: endpoints, timeToLive: .seconds(1))))
    }
    #expect(try urls(true, false) == ["https://m:1", "http://m:1"])
    #expect(try urls(true) == ["https://m:1"])
    #expect(try urls(false) == [])
  }
}
