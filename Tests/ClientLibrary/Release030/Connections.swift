import EtcdClient
import Logging

func clients() async throws {
  let etcd = try Etcd(endpoints: ["a", "b"])
  _ = try Etcd(endpoints: [], tls: nil, credentials: nil)
  _ = try Etcd(
    endpoints: .srv(domain: "a"), tls: .init(), credentials: .init(user: "a", password: "b"), options: .init())
  let _: (Etcd.Endpoints, Etcd.TLS?, Etcd.Credentials?, Etcd.Options) throws -> Etcd = Etcd.init(
    endpoints:tls:credentials:options:)
  let _: ([String]) -> Etcd.Endpoints = Etcd.Endpoints.urls(_:)
  let _: ([String]) -> Etcd.Endpoints = Etcd.Endpoints.members(seeds:)
  let _: (String, String?, String?) -> Etcd.Endpoints = Etcd.Endpoints.srv(domain:service:nameServer:)
  let _: (String) -> Etcd = etcd.namespace(_:)
  let _: (Duration) -> Etcd = etcd.timeout(_:)
  let _: () async -> Void = etcd.close
  exactly(etcd.endpoints)([String].self)
  try await withEtcdClient(endpoints: ["a"]) { _ in 1 }
  try await withEtcdClient(endpoints: ["a"], tls: .init(), credentials: nil, options: .init(), isolation: nil) {
    _ in
  }
}

func tls(path: String?) {
  let _: [Etcd.TLS] = [
    .init(), .init(caFile: "a"), .init(caFile: nil), .init(serverName: "a"), .init(keyFile: path),
    .init(certificateFile: "a", keyFile: "b"),
  ]
  let _: (String?, String?, String?, String?) -> Etcd.TLS = Etcd.TLS.init
  let make = Etcd.TLS.init(caFile:certificateFile:keyFile:serverName:)
  var tls = make(nil, nil, nil, nil)
  tls.caFile = path
  tls.serverName = nil
  tls.keyFile?.append(".pem")
  let _: [WritableKeyPath<Etcd.TLS, String?>] = [\.caFile, \.certificateFile, \.keyFile, \.serverName]
}

func credentials() {
  let _: (String, String) -> Etcd.Credentials = Etcd.Credentials.init
  let make = Etcd.Credentials.init(user:password:)
  exactly(make("a", "b"))(Etcd.Credentials.self)
}

func options() {
  let _: [Etcd.Options] = [.init(), .init(timeout: .seconds(1)), .init(logger: nil)]
  let _: (Duration, Duration, Logger?) -> Etcd.Options = Etcd.Options.init(timeout:refreshInterval:logger:)
  let _: [WritableKeyPath<Etcd.Options, Duration>] = [\.timeout, \.refreshInterval]
  let _: WritableKeyPath<Etcd.Options, Logger> = \.logger
}

func errors() throws {
  let _: Set<EtcdError.Code> = [
    .invalidArgument, .unreachable, .tls, .authenticationFailed, .permissionDenied, .unavailable,
    .outcomeUnknown, .compacted, .futureRevision, .historyChanged, .leaseNotFound, .sessionExpired, .lockLost,
    .lockBusy, .noSpace, .invalidData, .rejected, .closed,
  ]
  let make = EtcdError.init(_:_:)
  do { throw make(.closed, "a") } catch EtcdError.Code.closed {
  } catch let error as EtcdError {
    exactly((error.code, error.message))((EtcdError.Code, String).self)
  }
}
