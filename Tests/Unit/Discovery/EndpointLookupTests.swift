import EtcdBase
import Testing

@testable import EtcdDiscovery

@Suite struct EndpointLookupTests {
  @Test func `a peer with records of both kinds is called by https`() {
    func endpoint(_ host: String, _ isSecure: Bool) -> SRVEndpoints.Endpoint {
      SRVEndpoints.Endpoint(isSecure: isSecure, host: host, port: 2380)
    }
    let records = SRVEndpoints(
      endpoints: [endpoint("a", true), endpoint("a", false), endpoint("b", false)], timeToLive: .seconds(1))
    #expect(EndpointLookup.urls(records.endpoints).map(\.text) == ["https://a:2380", "http://b:2380"])
  }
}
