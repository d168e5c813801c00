import EtcdBase
import Testing

@testable import EtcdUpstream

@Suite struct PageSupportProbeTests {
  @Test func `only a member's version page shows that a connection answers requests that are no gRPC`() {
    #expect(
      ConnectionPool.isVersionPage(status: 200, #"{"etcdserver":"3.4.23","etcdcluster":"3.4.0"}"#.bytes))
    #expect(
      !ConnectionPool.isVersionPage(status: 404, #"{"etcdserver":"3.4.23","etcdcluster":"3.4.0"}"#.bytes))
    // A gRPC server's reply to another content type, and pages of other programs.
    #expect(!ConnectionPool.isVersionPage(status: 415, []))
    #expect(!ConnectionPool.isVersionPage(status: 200, []))
    #expect(!ConnectionPool.isVersionPage(status: 200, "<html>".bytes))
    #expect(!ConnectionPool.isVersionPage(status: 200, #"{"version":"1"}"#.bytes))
  }
}
