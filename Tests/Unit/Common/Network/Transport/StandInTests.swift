import EtcdBase
import Testing

@testable import EtcdTransport

@Suite struct StandInTests {
  @Test(
    arguments: [
      ("", nil), ("GET /sta", nil), ("GET /health?serializable=true HTTP/1.1\r\n", "/health"),
      ("PRI * HTTP/2.0\r\n", "*"),
      ("\u{16} /status ", ""), (String(repeating: "A", count: 2_000), ""),
    ] as [(String, String?)])
  func `the path is known once the request line is complete`(input: String, path: String?) {
    #expect(StandIn.Head(input.bytes)?.path == path)
  }

  @Test func `the health check of a proxy is recognized`() {
    #expect(StandIn.Head("GET /health HTTP/1.1\r\nEtcd-Proxy-Check: true\r\n\r\n".bytes)?.isProxyCheck == true)
    #expect(StandIn.Head("GET /health HTTP/1.1\r\n\r\n".bytes)?.isProxyCheck == false)
  }
}
