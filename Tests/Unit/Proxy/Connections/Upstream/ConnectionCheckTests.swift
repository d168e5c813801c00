import EtcdBase
import EtcdHTTP
import Testing

@testable import EtcdUpstream

@Suite struct ConnectionCheckTests {
  @Test
  func `only the reply of a member's HTTP server shows that a connection carries requests that are no gRPC`() {
    #expect(ConnectionCheck(status: 200, [:], #"{"cluster":"7"}"#.bytes).servesPages)
    #expect(ConnectionCheck(status: 404, [:], "404 page not found".bytes).servesPages)
    // The replies of gRPC servers to another content type, and pages of other programs.
    for (status, body) in [(0, ""), (415, ""), (200, ""), (200, "<html>"), (200, #"{"version":"1"}"#)] {
      #expect(!ConnectionCheck(status: status, [:], body.bytes).servesPages)
    }
    #expect(!ConnectionCheck(status: 404, ["grpc-status": "12"], []).servesPages)
  }
}
