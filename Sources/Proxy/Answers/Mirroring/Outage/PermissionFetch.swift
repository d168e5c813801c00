import EtcdBase
import EtcdForwarding
import EtcdHTTP
import EtcdInternalClient
import EtcdMVCC
import EtcdMirror
import EtcdTelemetry
import EtcdWire

/// Finds out in a client's own name what it may read, which needs no root. Success also proves that its credential is still valid.
///
/// Roles only suggest ranges, and each one is probed: a proxy with a namespace on the way gives the keys other names.
final class PermissionFetch {
  /// It reads the user's roles, instead of only checking the ranges that are known.
  private(set) var explores: Bool = false
  private let members: Client
  private let client: KnownClient
  private let mirrored: [KeyRange]
  /// The last one is probed first.
  private var candidates: [KeyRange] = []
  private var allowed: ReadPermissions = ReadPermissions([], isComplete: false)
  /// The ranges of the user's roles; nil if they could not be read.
  private var granted: [KeyRange]?
  private var hasLoggedIn: Bool = false
  private var done: ((Result<ReadPermissions, RPCStatus>) -> Void)?

  init(_ members: Client, _ client: KnownClient, mirrored: [KeyRange]) {
    self.members = members
    self.client = client
    self.mirrored = mirrored.map { KeyRange($0.key.isEmpty ? [0] : $0.key, $0.rangeEnd) }
  }

  /// Calls `done` once, after this method has returned.
  func start(explores: Bool, _ done: @escaping (Result<ReadPermissions, RPCStatus>) -> Void) {
    self.done = done
    self.explores = explores
    client.isPassword && client.token.isEmpty ? logIn() : begin()
  }

  /// The client has read another range meanwhile.
  func include(_ range: KeyRange) { candidates.insert(range, at: 0) }

  private func logIn() {
    hasLoggedIn = true
    client.token = ""
    call("Authenticate", AuthenticateRequest(name: client.name ?? "", password: client.password ?? "")) {
      [self] (result: Result<AuthenticateResponse, RPCStatus>) in
      if let status = result.failure { return finish(.failure(status)) }
      client.token = (try? result.get().token) ?? ""
      begin()
    }
  }

  private func begin() {
    candidates = client.ranges + (explores || client.ranges.isEmpty ? mirrored : [])
    allowed.readable = KeyIntervals()
    granted = nil
    guard explores, client.id != .anonymous else { return probeNext() }
    guard client.name == nil else { return fetchRoles() }
    call("AuthStatus", AuthStatusRequest(users: [""])) {
      [self] (result: Result<AuthStatusResponse, RPCStatus>) in
      if let name = try? result.get().caller, !name.isEmpty { client.name = name }
      client.name == nil ? guessPrefixes() : fetchRoles()
    }
  }

  /// Go members do not tell whose a simple token is. One directory saves a probe for each of its keys in every review.
  private func guessPrefixes() {
    let prefixes: [Key] = client.ranges.flatMap { range in
      range.key.indices.filter { range.key[$0] == 0x2F }.prefix(3).map { Key(Bytes(range.key[...$0])) }
    }
    let guesses = Set(prefixes).sorted().prefix(Limits.KnownClients.guesses)
    candidates += guesses.reversed().map { KeyRange($0.bytes, RangeEnd.ofPrefix($0.bytes)) }
    probeNext()
  }

  private func fetchRoles() {
    call("UserGet", AuthUserGetRequest(name: client.name ?? "")) {
      [self] (result: Result<AuthUserGetResponse, RPCStatus>) in
      guard let roles = try? result.get().roles else { return probeNext() }
      fetchPermissions(of: roles.filter { $0 != "root" }[...], found: [])
    }
  }

  private func fetchPermissions(of roles: ArraySlice<String>, found: [KeyRange]) {
    guard let role = roles.first else {
      granted = KeyIntervals(merging: found).keyRanges
      candidates.insert(contentsOf: granted ?? [], at: max(0, candidates.count - mirrored.count))
      return probeNext()
    }
    call("RoleGet", AuthRoleGetRequest(role: role)) { [self] (result: Result<AuthRoleGetResponse, RPCStatus>) in
      guard let ranges = try? result.get().perm.filter(\.allowsReading) else { return probeNext() }
      fetchPermissions(of: roles.dropFirst(), found: found + ranges.map { KeyRange($0.key, $0.rangeEnd) })
    }
  }

  private func probeNext() {
    func isAllowed(_ range: KeyRange) -> Bool {
      allowed.readable.contains(key: range.key, rangeEnd: range.rangeEnd)
    }
    while candidates.last.map(isAllowed) == true { candidates.removeLast() }
    guard let range = candidates.popLast() else {
      let wasComplete: Bool = !explores && client.grant?.permissions.isComplete == true
      allowed.isComplete =
        wasComplete || mirrored.allSatisfy(isAllowed) || granted?.allSatisfy(isAllowed) == true
      return finish(.success(allowed))
    }
    members.probe(range, metadata: metadata, timeout: Limits.KnownClients.callTime) { [self] failure in
      guard let failure, failure != .futureRevision else {
        allowed.readable = KeyIntervals(merging: allowed.readable.keyRanges + [range])
        return probeNext()
      }
      // After the first denial, the user's roles show what is left.
      if failure == .permissionDenied {
        return client.ranges.isEmpty || exchange(&explores, with: true) ? probeNext() : begin()
      }
      guard client.isPassword, !failure.isTransient else { return finish(.failure(failure)) }
      // Only a login judges a password. Go etcd ends all JWTs at each change of a user, so even a new token can fail.
      hasLoggedIn ? finish(.failure(.timeout)) : logIn()
    }
  }

  private var metadata: HeaderList {
    guard case .certificate(let user, let id) = client.id else { return HeaderList(token: client.token) }
    return HeaderList(token: "", user: user.bytes, certificateID: id.isEmpty ? nil : id)
  }

  private func call<Reply: WireMessage>(
    _ method: String, _ request: some WireMessage, _ then: @escaping (Result<Reply, RPCStatus>) -> Void
  ) {
    members.callOnce(
      "/etcdserverpb.Auth/" + method, request, metadata: metadata, timeout: Limits.KnownClients.callTime
    ) {
      [self] result in
      if let status = result.failure, status.isTransient { return finish(.failure(status)) }
      then(result.flatMap { Client.decode($0).mapError(\.status) })
    }
  }

  private func finish(_ result: Result<ReadPermissions, RPCStatus>) { done.take()?(result) }
}

extension Client {
  /// Asks whether the caller in the metadata may read these keys. See `ReadRights`.
  func probe(
    _ keys: KeyRange, metadata: HeaderList = [:], timeout: TimeSpan, _ done: @escaping (RPCStatus?) -> Void
  ) {
    let range = RangeRequest(key: keys.key, rangeEnd: keys.rangeEnd, limit: 1, revision: .max, countOnly: true)
    probe(range, metadata: metadata, timeout: timeout, done)
  }
}

extension HeaderList {
  init(token: String, user: Bytes = [], certificateID: String? = nil) {
    self = token.isEmpty ? [:] : ["token": token]
    if !user.isEmpty { addClaim(ofUser: String(utf8: user), certificateID: certificateID) }
  }
}

extension RPCStatus {
  /// It says nothing about the caller's credential.
  var isTransient: Bool {
    self == .proxyCertificateRevoked
      || ![.unauthenticated, .invalidArgument, .permissionDenied, .failedPrecondition, .unimplemented].contains(
        code)
  }
}

extension Result {
  var failure: Failure? { if case .failure(let error) = self { error } else { nil } }
}
