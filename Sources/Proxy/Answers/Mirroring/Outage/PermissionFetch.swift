import EtcdBase
import EtcdForwarding
import EtcdHTTP
import EtcdInternalClient
import EtcdMVCC
import EtcdTelemetry
import EtcdWire

/// Reads a user's permissions in that user's own name, which needs no root. For a user with a password, success also proves that the
/// password is still valid.
final class PermissionFetch {
  /// A token of the proxy's own, for the next fetch. Using a client's would keep that from expiring.
  private(set) var token: String
  private let client: Client
  private let user: String
  private let password: String?
  private var ranges: [KeyRange] = []
  private var done: ((Result<KeyIntervals, RPCStatus>) -> Void)?

  /// - Parameter password: nil for a certificate user.
  init(_ client: Client, user: String, password: String?, token: String) {
    self.client = client
    self.user = user
    self.password = password
    self.token = token
  }

  /// Calls `done` once, after this method has returned.
  func start(_ done: @escaping (Result<KeyIntervals, RPCStatus>) -> Void) {
    self.done = done
    guard let password else { return fetchRoles() }
    guard !token.isEmpty else { return logIn(password) }
    // A new password revokes every token, so a token that still works saves the member a hash.
    client.probe(RangeRequest(probing: [0]), metadata: metadata, timeout: Limits.SavedUsers.callTime) {
      [self] failure in
      guard let failure, failure != .permissionDenied else { return fetchRoles() }
      failure.isOutage ? finish(.failure(failure)) : logIn(password)
    }
  }

  private var metadata: HeaderList {
    var fields: HeaderList = token.isEmpty ? [:] : ["token": token]
    if password == nil { fields.addClaim(ofUser: user) }
    return fields
  }

  private func logIn(_ password: String) {
    token = ""
    call("Authenticate", AuthenticateRequest(name: user, password: password)) {
      [self] (reply: AuthenticateResponse) in
      token = reply.token
      fetchRoles()
    }
  }

  private func fetchRoles() {
    call("UserGet", AuthUserGetRequest(name: user)) { [self] (reply: AuthUserGetResponse) in
      guard reply.roles.contains("root") else { return fetchPermissions(of: reply.roles[...]) }
      finish(.success(KeyIntervals(merging: [KeyRange([0], RangeEnd.open)])))
    }
  }

  private func fetchPermissions(of roles: ArraySlice<String>) {
    guard let role = roles.first else { return finish(.success(KeyIntervals(merging: ranges))) }
    call("RoleGet", AuthRoleGetRequest(role: role)) { [self] (reply: AuthRoleGetResponse) in
      ranges += reply.perm.filter { $0.permType != .write }.map { KeyRange($0.key, $0.rangeEnd) }
      fetchPermissions(of: roles.dropFirst())
    }
  }

  private func call<Reply: WireMessage>(
    _ method: String, _ request: some WireMessage, _ then: @escaping (Reply) -> Void
  ) {
    client.callOnce(
      "/etcdserverpb.Auth/" + method, request, metadata: metadata, timeout: Limits.SavedUsers.callTime
    ) {
      [self] result in
      switch result.flatMap({ Client.decode($0).mapError(\.status) as Result<Reply, RPCStatus> }) {
      case .success(let reply): then(reply)
      case .failure(let status): finish(.failure(status))
      }
    }
  }

  private func finish(_ result: Result<KeyIntervals, RPCStatus>) { done.take()?(result) }
}
