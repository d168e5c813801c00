import Configuration
import EtcdClient
import EtcdConfiguration
import EtcdServiceLifecycle
import Logging
import Metrics
import MetricsTestKit
import ServiceLifecycle
import Testing

extension Shared {
  @Suite struct IntegrationTests {
    let prefix = Shared.freshPrefix
    var etcd: Etcd { Deployment.shared!.etcd.namespace(prefix) }

    @Test func `configuration values are parsed by their type`() async throws {
      let values = [
        "http/port": "80\n", "ratio": "0.5", "debug": "TRUE", "hosts": "a, b", "ports": "1,2", "none": "",
        "password": "hunter2",
      ]
      _ = try await etcd.transaction(then: values.map { .put("app/" + $0.key, $0.value) })
      let provider = try await EtcdProvider(etcd, prefix: "app/", secrets: .specific(["app/password"]))
      let config = ConfigReader(provider: provider)
      #expect(
        config.int(forKey: "http.port") == 80 && config.double(forKey: "ratio") == 0.5
          && config.bool(forKey: "debug") == true)
      #expect(config.stringArray(forKey: "hosts") == ["a", "b"] && config.intArray(forKey: "ports") == [1, 2])
      #expect(config.intArray(forKey: "none") == [] && config.string(forKey: "absent") == nil)
      #expect(try provider.value(forKey: ["password"], type: .string).value?.isSecret == true)
      let error = await expectError(.invalidData, containing: "app/password") {
        try provider.value(forKey: ["password"], type: .int)
      }
      #expect(error?.message.contains("hunter2") == false)
      try await etcd.put("app/http/port", "81")
      #expect(try await config.fetchInt(forKey: "http.port") == 81)
    }

    @Test func `calls and failed endpoints are reported as metrics`() async throws {
      let metrics = TestMetrics()
      try await withMetricsFactory(metrics) {
        try await etcd.put("key", "value")
        let nobody = try Etcd(
          endpoints: ["unix:///nonexistent/etcd"], options: .init(timeout: .milliseconds(100)))
        await expectError(.unreachable) { try await nobody.get("key") }
      }
      for dimensions in [
        [("method", "Put"), ("result", "ok")], [("method", "Range"), ("result", "unreachable")],
      ] {
        #expect(try metrics.expectTimer("etcd_client_request_duration", dimensions).values.count == 1)
      }
      #expect(metrics.counterTotal(label: "etcd_client_endpoint_failures_total") > 0)
    }

    @Test func `a service group keeps the configuration current, and closes the client`() async throws {
      let own = try Deployment.shared!.connect(as: Deployment.root)
      let provider = try await EtcdProvider(own, prefix: prefix)
      let group = ServiceGroup(services: [own, EtcdViewService(provider.view)], logger: Logger(label: "test"))
      async let running: Void = group.run()
      try await ConfigReader(provider: provider).watchInt(forKey: "limit") { updates in
        var limits = updates.makeAsyncIterator()
        #expect(await limits.next(isolation: nil) == .some(nil))
        try await etcd.put("unrelated", "")
        try await etcd.put("limit", "5")
        #expect(await limits.next(isolation: nil) == 5)
      }
      await group.triggerGracefulShutdown()
      try await running
      await expectError(.closed) { try await own.get("key") }
    }
  }
}
