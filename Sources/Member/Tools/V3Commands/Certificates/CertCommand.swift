import EtcdAdminCommands
import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdInternalClient
import EtcdTLS
import EtcdV3Support
import EtcdWire

extension Command {
  static let cert: Command = Command(
    use: "cert <NAME>", short: "Creates a user or a proxy, and issues its certificate from the join secret",
    long: """
      Creates the user NAME unless it exists, and writes ca.crt, tls.crt and tls.key into the directory NAME, for --certs-dir.
      Run it again to renew the files or to add permissions. Earlier certificates stay valid until `etcdctl user delete NAME`.

      A proxy's certificate can read all keys, and act as any user that does not have the role root.
      """,
    flags: [
      .repeated("read", "Allow reading the keys with this prefix; may be repeated"),
      .repeated("write", "Allow writing the keys with this prefix; may be repeated"),
      .repeated("role", "Grant this existing role, such as root; may be repeated"),
      .bool("proxy", "Issue the certificate for `etcd proxy --certs-dir`"),
      .list("host", "With --proxy: a name or address at which clients reach the proxy; may be repeated"),
      .text("dir", "The directory to write (default: NAME)"),
      .integer("days", "How long the certificate is valid", default: 3_650),
    ], isOurs: true, run: issue)
}

private func issue(_ invocation: Invocation) throws(Failure) {
  let user: String = try invocation.expectArguments(1, "cert needs one name as its argument")[0]
  let request = try CertificateRequest(user: user, invocation.flags)
  let printer: Printer = try invocation.printer()
  try printer.require(.simple, .json)
  guard let secrets: ClusterSecrets = try SecretFiles(invocation.flags).read() else {
    throw .badArguments("cert needs the join secret: give --join-secret-file, or set ETCD_JOIN_SECRET_FILE")
  }
  let output = try CertificateOutput(request.directory, for: user)
  // A missing user is an expected result here.
  invocation.logsFailedAttempts = false
  let account = try Account(request, invocation)
  let validity: Range<Int64> = request.validity(atSeconds: invocation.loop.wallNanoseconds / 1_000_000_000)
  let tls: TLSSettings = try Failure.describing {
    try secrets.settings(for: request.holder(account.role, validity))
  }
  guard let material: TLSSettings.Material = tls.material else { broken("an issued certificate has no key") }
  let isAuthEnabled: Bool = try checkAcceptance(of: tls, invocation)
  try output.write(material) { () throws(Failure) in try account.store(invocation) }

  let expiry: String = CivilTime(unixSeconds: Int(validity.upperBound)).text(decimals: 0)
  let json = JSONValue([
    "user": user.json, "directory": request.directory.json, "role": account.role.name.json,
    "expires": expiry.json,
  ])
  try printer.show(json: json.serialized()) {
    Output.line("Wrote the certificate of \(user) to \(request.directory), valid until \(expiry)")
    Output.line("Permissions: " + (account.grants.isEmpty ? "none" : account.grants.joined(separator: ", ")))
  }
  guard !isAuthEnabled else { return }
  Output.errorLine(ClusterFacts.warningWithoutAuthentication)
}

/// Connects to every member with the new certificate. Returns whether authentication is enabled.
private func checkAcceptance(of tls: TLSSettings, _ invocation: Invocation) throws(Failure) -> Bool {
  let members: [ClusterMember] = try invocation.reply(EtcdRPC.memberList, MemberListRequest()).members
  let advertised: [String] = members.filter { !$0.isWitness }.compactMap(\.clientURLs.first)
  let endpoints: [String] = try (advertised + invocation.endpoints()).withoutDuplicates
  var clients: [Client] = []
  for endpoint in endpoints {
    var settings: ClientSettings = try invocation.settings(for: [endpoint])
    settings.tls = tls
    settings.secretTLS = []
    settings.encryptsAll = true
    settings.mixesSchemes = false
    clients.append(try Failure.describing { try Client(invocation.loop, settings) })
  }
  let deadline: Instant = invocation.loop.clock + Limits.Etcdctl.doctorTime
  let replies: [Result<AuthStatusResponse, RPCFailure>] = invocation.gather(clients) { client, done in
    client.call(EtcdRPC.authStatus, AuthStatusRequest(), deadline: deadline, done)
  }
  var unchecked: [String] = []
  for case (let endpoint, .failure(let failure)) in zip(endpoints, replies) where !failure.unusable.isEmpty {
    guard let refusal = failure.unusable.first(where: \.isLasting) else {
      unchecked.append(ClientEndpoint(endpoint).authority)
      continue
    }
    throw Failure(
      .error,
      "nothing was issued, because \(endpoint) would not accept the certificate (\(refusal.reason)). Every member needs this secret "
        + "as its --join-secret-file or --trusted-secret-file, and no certificate of its own for the client port"
    )
  }
  guard let status: AuthStatusResponse = replies.compactMap({ try? $0.get() }).first else {
    throw Failure(
      .error, "nothing was issued, because no member has replied to a call with the new certificate")
  }
  if !unchecked.isEmpty {
    Output.errorLine(
      "Note: the certificate could not be tried at \(ClusterFacts.list(unchecked.withoutDuplicates))")
  }
  return status.enabled
}

/// The user and its role, as they are and as they should be.
private struct Account {
  private let request: CertificateRequest
  let role: CertificateRole
  /// Nil if there is no such user.
  private let presentRoles: [String]?
  private var presentPermissions: [Permission] = []
  private let missingRoles: [String]

  init(_ request: CertificateRequest, _ invocation: Invocation) throws(Failure) {
    self.request = request
    switch try invocation.call(EtcdRPC.userGet, .init(name: request.user), deadline: invocation.deadline) {
    case .success(let reply): presentRoles = reply.roles
    case .failure(let failure) where failure.means(.userNotFound): presentRoles = nil
    case .failure(let failure): throw Failure(.error, failure.explained)
    }
    role = try request.role(among: presentRoles)
    let known: [String] = try invocation.reply(EtcdRPC.roleList, AuthRoleListRequest()).roles
    // The role root can be granted without having been created.
    for name in request.roles
    where name != "root" && !known.contains(name) || CertificateRole(name: name) != nil {
      throw Failure(
        .error, "--role \(goQuoted(name)): there is no such role to share. Create one with `etcdctl role add`")
    }
    missingRoles = (request.roles + [role.name]).filter { [presentRoles] in presentRoles?.contains($0) != true }
    guard !isNew else { return }
    if let other: String = try invocation.holder(of: role.name, besides: request.user) {
      throw Failure(
        .error,
        "\(request.user) and \(other) both have the role \(role.name), which holds the certificate ID of only one of them. "
          + "Take it from the other one with `etcdctl user revoke-role`, and share permissions through an ordinary role"
      )
    }
    presentPermissions = try invocation.reply(EtcdRPC.roleGet, .init(role: role.name)).perm
  }

  private var isNew: Bool { missingRoles.contains(role.name) }
  private var permissions: [Permission] { request.permissions(adding: presentPermissions) }

  /// What the user may do afterwards.
  var grants: [String] {
    permissions.map(\.summary)
      + ((presentRoles ?? []) + missingRoles).withoutDuplicates.filter { $0 != role.name }.map {
        "the role " + $0
      }
  }

  func store(_ invocation: Invocation) throws(Failure) {
    if isNew { try invocation.reply(EtcdRPC.roleAdd, .init(name: role.name)) }
    for permission in permissions where !presentPermissions.contains(permission) {
      try invocation.reply(EtcdRPC.roleGrantPermission, .init(name: role.name, perm: permission))
    }
    if presentRoles == nil {
      try invocation.reply(
        EtcdRPC.userAdd, .init(name: request.user, options: UserAddOptions(noPassword: true)))
    }
    for name in missingRoles {
      try invocation.reply(EtcdRPC.userGrantRole, .init(user: request.user, role: name))
    }
  }
}
