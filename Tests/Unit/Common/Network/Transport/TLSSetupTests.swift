import EtcdBase
import EtcdSettings
import EtcdTransport
import Testing

@Suite struct TLSSetupTests {
  @Test func `a secure port for metrics alone needs the pair of the client ports`() throws {
    let clients = try EndpointURL.uniqueList(parsing: "http://127.0.0.1:1")
    let metrics = try EndpointURL.uniqueList(parsing: "https://127.0.0.1:2")
    let failure = #expect(throws: TLSSetupFailure.self) {
      _ = try PortTLS(TLSFiles(), TLSOptions(), directory: "", isTrial: true).clientContext(
        clients, metrics: metrics, .silent)
    }
    let text =
      "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url https://127.0.0.1:2"
    #expect(failure.map { "\($0)" } == text)
  }
}
