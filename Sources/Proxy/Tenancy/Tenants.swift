import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdPolicy
import EtcdServices
import EtcdSettings
import EtcdTelemetry
import EtcdUpstream
import EtcdWire

/// The tenants of a proxy, and which of them a caller belongs to.
package final class Tenants: ProxyState {
  /// A head that was identified in an earlier round must be identified again, because its user may have been removed.
  package private(set) var round: Int = 1
  /// In the order of the file.
  private(set) var all: [Tenant] = []
  private(set) var users: [Key: TenantUser] = [:]
  private(set) var admins: Set<Key> = []
  private(set) var unknownCallers: UInt64 = 0
  let usage: UsageMonitor
  let loop: EventLoop
  let gate: TenantGate
  private let tokens: TokenUsers
  /// A tenant can connect with TLS and leave its certificate out.
  let hasOptionalCertificates: Bool
  /// The user of a token, as the proxy itself decides during an outage; nil if members decide.
  package var localUser: (_ token: String) -> Result<String, RPCStatus>? = { _ in nil }

  package init(_ file: TenantsFile, _ link: ClusterLink) {
    let ledger = TenantLedger(link.members)
    loop = link.loop
    usage = UsageMonitor(ledger, loop, log: link.log)
    gate = TenantGate(loop, usage)
    tokens = TokenUsers(link)
    hasOptionalCertificates = link.members.tls.certificate == .issued
    adopt(file)
  }

  /// It must see each call before the other sources do.
  package var source: any AnswerSource { gate }

  /// Why no member supports the tenants of this proxy; nil if one does, or if none answers.
  package var misconfiguration: String? {
    usage.problem.flatMap { $0.code == .failedPrecondition ? $0.message : nil }
  }

  // MARK: Callers

  /// Gives the head the namespace of its caller, or the reason to refuse it. Returns false if the request is held until a member has
  /// named the user of its token. It then begins again at `handler`.
  package func identify(_ head: CallHead, _ exchange: Exchange, orLater handler: any ExchangeHandler) -> Bool {
    if head.route.kind == .health || ["Authenticate", "AuthStatus"].contains(head.route.method.name) {
      return true
    }
    switch caller(token: head.token, exchange, orLater: handler) {
    case nil: return false
    case .failure(let status): head.refuse(status)
    case .success(let name):
      if let name { exchange.noteUser(name) }
      if let user = name.flatMap({ users[Key($0)] }) {
        head.assign(to: user, user.tenant.rules, round: round)
      } else {
        unknownCallers += 1
        head.refuse(Self.refusal(of: name))
      }
    }
    return true
  }

  /// The user of the token, or else the name in the certificate, as at a member.
  func caller(token: String?, _ exchange: Exchange, orLater handler: any ExchangeHandler) -> TokenUsers.Answer?
  {
    let certificate: String? = ForwardedUser(holderOf: exchange)?.name
    guard let token, !token.isEmpty else { return .success(certificate) }
    if let local = localUser(token) { return local.map(\.self) }
    return user(of: .token(Key(token)), exchange, orLater: handler)?.map { $0 ?? certificate }
  }

  /// As `caller`, for a request that the proxy may answer itself, so that no member checks the ID of its certificate.
  func callerOfPage(_ exchange: Exchange, orLater handler: any ExchangeHandler) -> TokenUsers.Answer? {
    let token: String? = exchange.headers.token
    guard token?.isEmpty != false, let holder = ForwardedUser(holderOf: exchange), let id = holder.certificateID
    else { return caller(token: token, exchange, orLater: handler) }
    return user(of: .certificate(user: Key(holder.name), id: id), exchange, orLater: handler)
  }

  private func user(
    of credential: TokenUsers.Credential, _ exchange: Exchange, orLater handler: any ExchangeHandler
  ) -> TokenUsers.Answer? {
    tokens.user(of: credential, connection: exchange.connection.map(ObjectIdentifier.init)) {
      HeldRequest(exchange, handler).resume
    }
  }

  static func refusal(of caller: String?) -> RPCStatus {
    let reason =
      caller.map { "the tenants file does not give \(goQuoted($0)) a prefix" }
      ?? "authenticate, or use a client certificate with a common name; "
      + "it does not count from a web page, or with a Via or X-Forwarded-For header"
    return RPCStatus(.permissionDenied, "etcdproxy: the caller belongs to no tenant: \(reason)")
  }

  // MARK: Changes

  /// Applies a file. Only the calls of users whose access has changed are interrupted.
  package func adopt(_ file: TenantsFile) {
    var keySpaces = Dictionary(uniqueKeysWithValues: usage.keySpaces.map { (Key($0.prefix), $0) })
    let earlier = Dictionary(uniqueKeysWithValues: all.map { ($0.entry.name, $0) })
    all = file.entries.map { entry in
      let keys = keySpaces[Key(entry.prefix)] ?? TenantKeys(entry.prefix, usage.ledger, loop)
      keySpaces[Key(entry.prefix)] = keys
      let kept = earlier[entry.name].flatMap {
        $0.keys === keys && $0.entry.isReadOnly == entry.isReadOnly ? $0 : nil
      }
      let tenant = kept ?? Tenant(entry, keys, gate.scheduler)
      tenant.applyLimits(of: entry)
      return tenant
    }
    usage.keySpaces = all.filter { $0.entry.sameKeysAs == nil }.map(\.keys)
    admins = Set(file.admins.map { Key($0) })
    replaceUsers()
  }

  private func replaceUsers() {
    var earlier = exchange(&users, with: [:])
    for tenant in all {
      for name in tenant.entry.users {
        users[Key(name)] =
          earlier[Key(name)]?.tenant === tenant
          ? earlier.removeValue(forKey: Key(name)) : TenantUser(name, tenant)
      }
    }
    for user in earlier.values { user.isOutdated = true }
    round += 1
    gate.endOutdatedCalls()
  }

  /// Call it at the start, and then every second.
  package func tick(at now: Instant) {
    round += 1
    gate.tick(at: now)
    usage.measure()
  }

  package func dropState(_ reason: StateLoss) {
    guard reason == .historyChanged else { return }
    round += 1
    tokens.removeAll()
    for keys in usage.keySpaces { keys.historyChanged() }
  }
}
