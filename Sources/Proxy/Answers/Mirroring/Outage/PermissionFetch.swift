import EtcdBase
import EtcdForwarding
import EtcdHTTP
import EtcdInternalClient
import EtcdMVCC
import EtcdMirror
import EtcdTelemetry
import EtcdWire

/// Reads a user's permissions in that user's own name, which needs no root. For a user with a password, success also proves that the
/// password is still valid.
final class PermissionFetch {
  /// A token of the proxy's own, for the next fetch. Using a client's would keep that from expiring.
  private(set) var token: String
  private let client: Client
  private let user: SavedUser.ID
  private let password: String?
  private let mirrored: [KeyRange]
  private var ranges: [KeyRange] = []
  private var done: ((Result<KeyIntervals, RPCStatus>) -> Void)?

  /// - Parameter password: nil for a certificate user.
  init(_ client: Client, user: SavedUser.ID, password: String?, token: String, mirrored: [KeyRange]) {
    self.mirrored = mirrored.map { KeyRange($0.key.isEmpty ? [0] : $0.key, $0.rangeEnd) }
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
    if password == nil { fields.addClaim(ofUser: user.text, certificateID: user.certificateID) }
    return fields
  }

  private func logIn(_ password: String) {
    token = ""
    call("Authenticate", AuthenticateRequest(name: user.text, password: password)) {
      [self] (reply: AuthenticateResponse) in
      token = reply.token
      fetchRoles()
    }
  }

  private func fetchRoles() {
    call("UserGet", AuthUserGetRequest(name: user.text)) { [self] (reply: AuthUserGetResponse) in
      guard reply.roles.contains("root") else { return fetchPermissions(of: reply.roles[...]) }
      finish(.success(KeyIntervals(merging: [KeyRange([0], RangeEnd.open)])))
    }
  }

  private func fetchPermissions(of roles: ArraySlice<String>) {
    guard let role = roles.first else { return verify(KeyIntervals(merging: ranges).keyRanges[...]) }
    call("RoleGet", AuthRoleGetRequest(role: role)) { [self] (reply: AuthRoleGetResponse) in
      ranges += reply.perm.filter(\.allowsReading).map { KeyRange($0.key, $0.rangeEnd) }
      fetchPermissions(of: roles.dropFirst())
    }
  }

  /// Roles name keys as the members store them. A proxy with a namespace on the way gives them other names, so each range must be
  /// allowed as this proxy names it.
  private func verify(_ granted: ArraySlice<KeyRange>) {
    guard let range = granted.first else { return addAllowed(mirrored[...]) }
    probe(range) { [self] in $0 ? verify(granted.dropFirst()) : finish(.failure(.permissionDenied)) }
  }

  /// Behind such a proxy, a wide permission can cover the mirrored keys without naming them.
  private func addAllowed(_ candidates: ArraySlice<KeyRange>) {
    guard let range = candidates.first else { return finish(.success(KeyIntervals(merging: ranges))) }
    probe(range) { [self] isAllowed in
      if isAllowed { ranges.append(range) }
      addAllowed(candidates.dropFirst())
    }
  }

  private func probe(_ range: KeyRange, _ then: @escaping (_ isAllowed: Bool) -> Void) {
    let request = RangeRequest(key: range.key, rangeEnd: range.rangeEnd, revision: .max)
    client.probe(request, metadata: metadata, timeout: Limits.SavedUsers.callTime) { [self] failure in
      if ReadRights.verdict(failure) == .allowed { return then(true) }
      failure == .permissionDenied ? then(false) : finish(.failure(failure ?? .permissionDenied))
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
      // A proxy with a namespace shows no roles, so only the mirrored keys as a whole can be tried.
      case .failure(let status) where status.code == .permissionDenied && !status.needsOperator:
        verify(mirrored[...])
      case .failure(let status): finish(.failure(status))
      }
    }
  }

  private func finish(_ result: Result<KeyIntervals, RPCStatus>) { done.take()?(result) }
}
