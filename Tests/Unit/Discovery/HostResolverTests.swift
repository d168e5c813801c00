import Testing

@testable import EtcdDiscovery

@Suite struct HostResolverTests {
  @Test(arguments: [
    ("127.0.0.1", "2380", "127.0.0.1 2380"), ("127.0.0.1", "", "127.0.0.1 0"), ("0:0::1", "1", "::1 1"),
    ("::ffff:127.0.0.1", "1", "127.0.0.1 1"), ("fe80::1%lo", "1", "fe80::1%lo 1"),
  ])
  func `each address has one form, with its zone and port`(host: String, port: String, text: String) {
    #expect(HostResolver.of(host, port: port) == .success([text]))
  }
}
