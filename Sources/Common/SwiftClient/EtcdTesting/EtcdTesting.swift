// EtcdTesting: real etcd clusters for the tests of applications.
//
// It starts the `etcd` program, which may be etcd-swift or Go etcd, and uses only flags that both have. Nothing outlives a test: see
// `Janitor`.
public import EtcdClient

/// Starts a cluster in a temporary directory on free loopback ports, passes it to `body`, and removes it afterwards.
///
/// The processes and the directory are removed even if the test process crashes or is killed.
///
/// - Parameters:
///   - members: The number of members.
///   - executable: The path of the program, or its name on the `PATH`.
///   - arguments: Further flags for every member.
///   - tls: If set, the members serve clients over `https`, and ``EtcdCluster/client`` uses this configuration. Pass the server's
///     certificate in `arguments`, with `--cert-file` and `--key-file`.
///   - isolation: The actor on which `body` runs.
///   - body: The test. Every member serves requests when it is called.
/// - Returns: The result of `body`.
@discardableResult
public func withEtcdCluster<Value>(
  members: Int = 1, executable: String = "etcd", arguments: [String] = [], tls: Etcd.TLS? = nil,
  isolation: isolated (any Actor)? = #isolation, _ body: (EtcdCluster) async throws -> Value
) async throws -> Value {
  let cluster = try await EtcdCluster(size: members, executable: executable, arguments: arguments, tls: tls)
  let result = await Result(awaiting: {
    try await cluster.start()
    return try await body(cluster)
  })
  await uncancelled { await cluster.remove() }
  return try result.get()
}

/// A process of a test cluster could not be started, or did not reach the expected state.
public struct EtcdClusterError: Error, CustomStringConvertible {
  /// What happened, with an excerpt of the process's log.
  public let description: String
}
