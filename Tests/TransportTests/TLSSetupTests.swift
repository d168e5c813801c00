import EtcdBase
import EtcdConfig
import EtcdTransport
import Testing

@Suite struct TLSSetupTests {
  @Test func `a secure port for metrics alone needs the pair of the client ports`() throws {
    var settings = Settings.defaults
    settings.listenClientURLs = try EndpointURL.uniqueList(parsing: "http://127.0.0.1:1")
    settings.listenMetricsURLs = try EndpointURL.uniqueList(parsing: "https://127.0.0.1:2")
    let failure = #expect(throws: TLSSetupFailure.self) { _ = try makeTLS(settings, .silent) }
    let text =
      "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url https://127.0.0.1:2"
    #expect(failure.map { "\($0)" } == text)
  }
}
