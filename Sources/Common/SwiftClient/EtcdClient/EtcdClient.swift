// EtcdClient: the client library for Swift applications. docs/swift-client.md is its guide.
//
// It imports none of the server's modules and uses nothing specific to Linux. Applications depend on everything public,
// so no generated type and no type of grpc-swift appears in the API. `Call` decides what is retried, `WatchFollower` resumes watches,
// and `Session` ends before its lease can. All of them run on the library's own threads: see `ClientThread`.

/// Creates a client, passes it to `body`, and closes it when `body` returns or throws.
///
/// The client connects when it is first used, so errors of the cluster are thrown by the calls in `body`.
///
/// - Parameters:
///   - endpoints: The members or proxies to use, such as `["https://10.0.0.1:2379"]`.
///   - tls: The certificates for `https` endpoints. Without it, they are verified with the system's trusted CAs.
///   - credentials: The user to authenticate as.
///   - options: The timeout and the logger.
///   - isolation: The actor on which `body` runs.
///   - body: The work to do with the client.
/// - Returns: The result of `body`.
@discardableResult
public func withEtcdClient<Result>(
  endpoints: Etcd.Endpoints, tls: Etcd.TLS? = nil, credentials: Etcd.Credentials? = nil,
  options: Etcd.Options = Etcd.Options(),
  isolation: isolated (any Actor)? = #isolation, _ body: (Etcd) async throws -> Result
) async throws -> Result {
  let etcd = try Etcd(endpoints: endpoints, tls: tls, credentials: credentials, options: options)
  do {
    let result = try await body(etcd)
    await etcd.close()
    return result
  } catch {
    await etcd.close()
    throw error
  }
}
