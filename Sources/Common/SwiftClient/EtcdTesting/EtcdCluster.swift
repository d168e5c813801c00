public import EtcdClient
import Foundation
import Synchronization

/// A running test cluster.
public final class EtcdCluster: Sendable {
  /// The members, named `m0`, `m1` and so on.
  public let members: [EtcdProcess]
  /// A client of all members, without credentials.
  public let client: Etcd
  /// The temporary directory that has the data directories and logs.
  public let directory: String
  private let site: Site
  private let tls: Etcd.TLS?
  private let proxies: Mutex<[EtcdProcess]> = Mutex([])

  init(size: Int, executable: String, arguments: [String], tls: Etcd.TLS?) async throws {
    guard (1...9).contains(size) else {
      throw EtcdClusterError(description: "a test cluster has 1 to 9 members, not \(size)")
    }
    let site = try Site(executable: executable)
    var addresses: [(name: String, client: String, peer: String)] = []
    for number in 0..<size {
      let (clientPort, peerPort) = (try await site.ports.reserve(), try await site.ports.reserve())
      addresses.append(
        (
          "m\(number)", "\(tls == nil ? "http" : "https")://127.0.0.1:\(clientPort)",
          "http://127.0.0.1:\(peerPort)"
        ))
    }
    let client = try Etcd(endpoints: .urls(addresses.map(\.client)), tls: tls)
    let shared = [
      "--initial-cluster", addresses.map { "\($0.name)=\($0.peer)" }.joined(separator: ","),
      "--initial-cluster-token", UUID().uuidString,
    ]
    members = addresses.map { member in
      let own = [
        "--name", member.name, "--data-dir", "\(site.directory)/\(member.name)", "--listen-client-urls",
        member.client,
        "--advertise-client-urls", member.client, "--listen-peer-urls", member.peer,
        "--initial-advertise-peer-urls", member.peer,
      ]
      return EtcdProcess(
        name: member.name, endpoint: member.client, arguments: own + shared + arguments, site: site)
    }
    self.site = site
    self.client = client
    self.tls = tls
    directory = site.directory
  }

  /// The client URLs of the members.
  public var endpoints: [String] { members.map(\.endpoint) }

  /// Waits until a majority of the members follows one leader, and returns it.
  ///
  /// - Parameter client: A client with credentials, if authentication is enabled.
  /// - Returns: The leader.
  public func leader(using client: Etcd? = nil) async throws -> EtcdProcess {
    let maintenance = (client ?? self.client).timeout(.seconds(1)).maintenance
    return try await poll("the cluster has no leader") {
      var states: [(process: EtcdProcess, status: Etcd.MemberStatus)] = []
      for member in members where member.isResponsive {
        if let status = try? await maintenance.status(of: member.endpoint) { states.append((member, status)) }
      }
      return states.first { candidate in
        states.count { $0.status.leader == candidate.status.member } > members.count / 2
      }?.process
    }
  }

  /// Waits until every member that is running and not paused serves linearizable reads.
  public func waitUntilReady() async throws {
    guard members.contains(where: \.isResponsive) else {
      throw EtcdClusterError(description: "every member is stopped or paused")
    }
    for member in members where member.isResponsive {
      try await withEtcdClient(
        endpoints: [member.endpoint], tls: tls, options: Etcd.Options(timeout: .milliseconds(500))
      ) { etcd in
        var reason = ""
        try await poll("\(member.name) does not serve requests: \(reason)\n\(member.logExcerpt)") {
          () -> Void? in
          try await member.waitUntilListening()
          do { _ = try await etcd.get("ready") } catch let error as EtcdError {
            if error.code == .tls { throw error }
            reason = error.message
            // A refusal shows that the member has loaded its users.
            guard [.authenticationFailed, .permissionDenied].contains(error.code) else { return nil }
          }
          return ()
        }
      }
    }
  }

  /// Starts another process of the same program, such as a proxy, and waits until it listens. It is removed with the cluster.
  ///
  /// ```swift
  /// let proxy = try await cluster.startProxy { ["grpc-proxy", "start", "--endpoints", cluster.endpoints[0], "--listen-addr", $0] }
  /// ```
  ///
  /// - Parameter arguments: Returns the command line for a free `host:port` to listen on.
  /// - Returns: The process, whose endpoint is that address, without a scheme.
  public func startProxy(_ arguments: (_ address: String) -> [String]) async throws -> EtcdProcess {
    let port = try await site.ports.reserve()
    let proxy = EtcdProcess(
      name: "proxy\(port)", endpoint: "127.0.0.1:\(port)", arguments: arguments("127.0.0.1:\(port)"), site: site
    )
    proxies.withLock { $0.append(proxy) }
    try await proxy.start()
    return proxy
  }

  func start() async throws {
    try await site.janitor.start()
    for member in members { await member.launch() }
    try await withThrowingDiscardingTaskGroup { group in
      for member in members { group.addTask { try await member.waitUntilListening() } }
    }
    try await waitUntilReady()
  }

  func remove() async {
    await client.close()
    for process in members + proxies.withLock({ $0 }) { await process.kill() }
    await site.janitor.finish()
  }
}
