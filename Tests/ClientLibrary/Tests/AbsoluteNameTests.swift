import GRPCNIOTransportHTTP2Posix
import Testing

@testable import EtcdClient

@Suite struct AbsoluteNameTests {
  @Test(arguments: [false, true]) func `only an SRV target gets a trailing dot`(isTarget: Bool) async throws {
    let book = AddressBook { name, port in
      #expect(name == (isTarget ? "m.example.test." : "m.example.test"))
      return [.ipv4(host: "127.0.0.1", port: port)]
    }
    let endpoint = try EtcdClient.Endpoint("m.example.test:1", requiresTLS: false)
    if isTarget { book.noteSRVTargets([endpoint]) }
    _ = try await book.address(of: endpoint, host: "m.example.test", port: 1)
  }

  @Test func `a target in the hosts file is looked up as it is listed`() {
    let hosts = "127.0.0.1\tlocalhost A.test # b.test\n"
    #expect(
      ["a.test", "b.test"].map { AddressBook.absoluteName($0, hostsFile: hosts) } == ["a.test", "b.test."])
  }
}
