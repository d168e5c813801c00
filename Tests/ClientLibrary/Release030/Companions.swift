import Configuration
import EtcdClient
import EtcdConfiguration
import EtcdServiceLifecycle
import EtcdTesting
import ServiceLifecycle

func configuration(_ etcd: Etcd, key: AbsoluteConfigKey) async throws {
  let _: (Etcd, String, SecretsSpecifier<String, String>) async throws -> EtcdProvider = EtcdProvider.init(
    _:prefix:secrets:)
  let provider = try await EtcdProvider(etcd, prefix: "a")
  _ = ConfigReader(provider: provider)
  exactly((provider.view, provider.providerName))((Etcd.View, String).self)
  let _: (AbsoluteConfigKey, ConfigType) throws -> LookupResult = provider.value(forKey:type:)
  let _: (AbsoluteConfigKey, ConfigType) async throws -> LookupResult = provider.fetchValue(forKey:type:)
  let _: () -> any ConfigSnapshot = provider.snapshot
  let _: Int = try await provider.watchValue(forKey: key, type: .int) { _ in 1 }
  let _: Int = try await provider.watchSnapshot { _ in 1 }
}

func services(_ etcd: Etcd, view: Etcd.View) {
  let make = EtcdViewService.init(_:)
  let _: [any Service] = [etcd, make(view)]
  let _: [() async throws -> Void] = [etcd.run, make(view).run]
}

func clusters(_ cluster: EtcdCluster) async throws {
  try await withEtcdCluster(members: 3, executable: "a", arguments: [], tls: .init(), isolation: nil) { _ in 1 }
  exactly((cluster.members, cluster.client, cluster.directory, cluster.endpoints))(
    ([EtcdProcess], Etcd, String, [String]).self)
  exactly(try await cluster.leader())(EtcdProcess.self)
  let _: (Etcd?) async throws -> EtcdProcess = cluster.leader(using:)
  let _: () async throws -> Void = cluster.waitUntilReady
  let _: ((String) -> [String]) async throws -> EtcdProcess = cluster.startProxy(_:)
  let _: any (Error & CustomStringConvertible).Type = EtcdClusterError.self
  sendable(EtcdCluster.self, EtcdProcess.self)
}

func processes(_ process: EtcdProcess) {
  exactly((process.name, process.endpoint, process.isRunning, process.log))((String, String, Bool, String).self)
  let _: [() async throws -> Void] = [process.start, process.restart]
  let _: [() async -> Void] = [process.stop, process.kill]
  let _: [() -> Void] = [process.pause, process.resume]
}
