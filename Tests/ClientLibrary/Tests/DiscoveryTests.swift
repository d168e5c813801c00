import EtcdClient
import EtcdTesting
import Foundation
import Testing

extension Separate {
  @Suite(.enabled(if: Deployment.route == "members" && Deployment.variables["TEST_DNS_PORT"] != nil))
  struct DiscoveryTests {
    let port = Deployment.variables["TEST_DNS_PORT"] ?? ""
    let service = Deployment.tls == nil ? "_etcd-client" : "_etcd-client-ssl"

    func withNameServer(_ records: [String], _ body: () async throws -> Void) async throws {
      let flags =
        "--no-daemon --conf-file=/dev/null --no-resolv --no-hosts --local=/test/ --local=/localhost/ --bind-interfaces --listen-address=127.0.0.1"
      let isReady = Locked(false)
      let server = Task {
        try await shell(
          "/usr/sbin/dnsmasq \(flags) --port=\(port) "
            + records.map { "--srv-host=" + $0 }.joined(separator: " ")
        ) { line in
          if line.contains("started") { isReady.update { $0 = true } }
        }
      }
      defer { server.cancel() }
      try await eventually { isReady.value }
      try await body()
      server.cancel()
      _ = await server.result
    }

    @Test func `endpoints follow the SRV records, and outlast the name server`() async throws {
      try await Deployment.run { deployment in
        let record = "\(service)-blue._tcp.localhost,localhost,"
        let member = deployment.endpoints[0].split(separator: ":").last!
        let etcd = try Etcd(
          endpoints: .srv(domain: "localhost.", service: "blue", nameServer: "127.0.0.1:" + port),
          tls: Deployment.tls,
          credentials: Deployment.root,
          options: .init(timeout: .seconds(30), refreshInterval: .milliseconds(100)))
        try await withNameServer([]) {
          await expectError(.unreachable, containing: "\(service)-blue._tcp.localhost") {
            try await etcd.get("key")
          }
        }
        try await withNameServer([record + member]) { try await etcd.put("key", "value") }
        #expect(try await etcd.get("key")?.value == "value")
        // So many records do not fit into a datagram.
        try await withNameServer((1...60).map { record + "\($0)" }) {
          try await eventually { etcd.endpoints.count == 60 }
        }
        await etcd.close()
      }
    }

    @Test(.enabled(if: Deployment.tls != nil))
    func `a client with TLS ignores targets outside the domain`() async throws {
      try await Deployment.run { deployment in
        try await withNameServer([
          "\(service)._tcp.forged.test,localhost,\(deployment.endpoints[0].split(separator: ":").last!)"
        ]) {
          let etcd = try Etcd(
            endpoints: .srv(domain: "forged.test", nameServer: "127.0.0.1:" + port), tls: Deployment.tls)
          await expectError(.unreachable, containing: "within forged.test") { try await etcd.get("key") }
          await etcd.close()
        }
      }
    }
  }
}
