import EtcdClient
import EtcdTesting
import Foundation
import Testing

/// The cluster that the tests run against, and the proxy in front of it. Tests/Conformance/clients/swift_client.py sets the variables.
struct Deployment: Sendable {
  static let variables = ProcessInfo.processInfo.environment
  static let server = variables["TEST_SERVER"] ?? "etcd"
  static let etcdctl = variables["TEST_ETCDCTL"] ?? "etcdctl"
  static let route = variables["TEST_ROUTE"] ?? "members"
  static let isGo = variables["TEST_IS_GO"] != nil
  /// With certificates, the cluster requires TLS, client certificates and users.
  static let certificates = variables["TEST_CERTIFICATES"]
  static let tls = certificates.map {
    Etcd.TLS(caFile: "\($0)/ca.pem", certificateFile: "\($0)/client.pem", keyFile: "\($0)/client.pem")
  }
  static let root = certificates.map { _ in Etcd.Credentials(user: "root", password: "secret") }
  static let options = Etcd.Options(timeout: .seconds(30))
  @TaskLocal static var shared: Deployment?

  let cluster: EtcdCluster
  let endpoints: [String]
  /// Root, through the proxy.
  let etcd: Etcd
  /// Root, directly at the members.
  let admin: Etcd

  private static var serverFlags: [String] {
    certificates.map {
      [
        "--cert-file", "\($0)/server.pem", "--key-file", "\($0)/server.pem", "--trusted-ca-file",
        "\($0)/ca.pem",
      ]
    } ?? []
  }

  static func run(
    members: Int = 1, route: String = route, flags: [String] = [], _ body: (Deployment) async throws -> Void
  ) async throws {
    let security = serverFlags + (tls == nil ? [] : ["--client-cert-auth", "--bcrypt-cost", "4"])
    try await withEtcdCluster(members: members, executable: server, arguments: security + flags, tls: tls) {
      cluster in
      if root != nil {
        let auth = cluster.client.timeout(options.timeout).auth
        try await auth.addUser("root", password: "secret")
        try await auth.grantRole("root", to: "root")
        try await auth.enable()
      }
      try await withEtcdClient(
        endpoints: .urls(cluster.endpoints), tls: tls, credentials: root, options: options
      ) { admin in
        let endpoints =
          route == "members" ? cluster.endpoints : [try await startProxy(route, cluster, admin).endpoint]
        try await withEtcdClient(endpoints: .urls(endpoints), tls: tls, credentials: root, options: options) {
          etcd in
          _ = try await etcd.get("ready")
          try await body(Deployment(cluster: cluster, endpoints: endpoints, etcd: etcd, admin: admin))
        }
      }
    }
  }

  static func startProxy(
    _ route: String, _ cluster: EtcdCluster, _ admin: Etcd, upstream link: String? = nil, flags: [String] = []
  )
    async throws -> EtcdProcess
  {
    let members = link ?? cluster.endpoints.joined(separator: ",")
    let peers = try await admin.cluster.members().map { "\($0.name)=\($0.peerURLs[0])" }.joined(separator: ",")
    let identity = certificates.map { ["--cert", "\($0)/client.pem", "--key", "\($0)/client.pem"] } ?? []
    let upstream = identity + (certificates.map { ["--cacert", "\($0)/ca.pem"] } ?? [])
    return try await cluster.startProxy { address in
      // The proxy of Go etcd 3.5 exits after five seconds unless it can reach itself at the advertised address.
      let advertised = isGo ? ["--advertise-client-url", address] : []
      let grpc =
        [
          "grpc-proxy", "start", "--endpoints", members, "--listen-addr", address, "--data-dir",
          "proxy" + address,
        ] + upstream + serverFlags + advertised
      let url = (tls == nil ? "http://" : "https://") + address
      let http =
        ["--listen-client-urls", url, "--initial-cluster", peers, "--data-dir", "proxy" + address] + serverFlags
      let own = [
        "proxy", "--endpoints", members, "--refresh-interval=0s", "--listen-addr", address, "--data-dir",
        "proxy" + address,
      ]
      let mirror = own + upstream + serverFlags + ["--mirror", "all"]
      // Only `etcd proxy` can present a certificate in its probes.
      let gateway =
        identity.isEmpty
        ? ["gateway", "start", "--endpoints", members, "--listen-addr", address] : own + ["--tcp"] + identity
      let routes: [String: [String]] = [
        "http": ["--proxy", "on"] + http, "readonly": ["--proxy", "readonly"] + http, "grpc": grpc,
        "mirror": mirror + (root == nil ? [] : ["--mirror-user", "root:secret"]),
        "leasing": grpc + ["--experimental-leasing-prefix", "leasing/"],
        "namespace": grpc + ["--namespace", "tenant/"],
        "gateway": gateway,
      ]
      return routes[route]! + flags
    }
  }

  func connect(as credentials: Etcd.Credentials?) throws -> Etcd {
    try Etcd(endpoints: .urls(endpoints), tls: Self.tls, credentials: credentials, options: Self.options)
  }

  static func connect(to endpoints: String...) throws -> Etcd {
    try Etcd(endpoints: .urls(endpoints), tls: tls, credentials: root, options: options)
  }

  var raftIndex: UInt64 {
    get async throws { try await admin.maintenance.status(of: cluster.endpoints[0]).raftIndex }
  }

  /// A shell command that runs etcdctl against the same endpoints.
  var etcdctl: String {
    let security = Self.certificates.map {
      "--cacert \($0)/ca.pem --cert \($0)/client.pem --key \($0)/client.pem --user root:secret"
    }
    // A Go member can reject a token that another one has just issued, and Go's etcdctl does not retry every call.
    let targets = Self.isGo && security != nil ? [endpoints[0]] : endpoints
    return
      "\(Self.etcdctl) --dial-timeout 30s --command-timeout 30s --endpoints \(targets.joined(separator: ",")) \(security ?? "")"
  }
}

/// Gives all tests of a suite one cluster of three members.
struct SharedCluster: SuiteTrait, TestScoping {
  func provideScope(
    for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
  ) async throws {
    try await Deployment.run(members: 3, flags: ["--election-timeout", "4000"]) {
      try await Deployment.$shared.withValue($0, operation: function)
    }
  }
}

/// The suites that only use keys, each test in a namespace of its own.
@Suite(SharedCluster(), .timeLimit(.minutes(3))) struct Shared {
  static var freshPrefix: String { "/\(UUID().uuidString)/" }
}

/// The suites whose tests start their own clusters.
@Suite(.serialized, .timeLimit(.minutes(10))) struct Separate {}

/// The suites whose tests start their own clusters and mostly wait for timeouts. The suites run in parallel, in a process of their own.
@Suite(.enabled(if: Deployment.variables["TEST_FAULTS"] != nil), .timeLimit(.minutes(5))) struct Faults {}
