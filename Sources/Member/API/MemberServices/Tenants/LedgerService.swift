import EtcdBase
import EtcdConfig
import EtcdHTTP
import EtcdInterfaces
import EtcdMVCC
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdTransport
import EtcdWire

/// Authorizes and answers the requests that proxies make for their tenants.
package final class LedgerService {
  private let member: MemberContext
  private let authorizer: Authorizer
  private let usage: TenantUsage
  private let compactions: TenantCompactions
  package let trimmer: HistoryTrimmer

  init(_ member: MemberContext, _ authorizer: Authorizer, _ storage: any StoreMaintenance) {
    (self.member, self.authorizer, usage) = (member, authorizer, TenantUsage(member))
    compactions = TenantCompactions(member, usage)
    trimmer = HistoryTrimmer(member, usage, storage)
  }

  /// The prefix of the tenant that needs the oldest history; nil if no tenant needs any.
  package var oldestTenant: Bytes? {
    HistoryClaims(member.stateMachine.store, configured: usage.configured).oldest?.prefix
  }

  private var auth: AuthStore { member.stateMachine.auth }

  /// Why this member does not serve the caller. A proxy tries another member after each of these errors.
  func refusal(of exchange: Exchange) -> RPCStatus? {
    if member.status.isWitness { return .notSupportedForWitness }
    if member.status.isLearner { return .notSupportedForLearner }
    let users: CertificateUsers = authorizer.certificateUsers
    if users.isListedProxy(exchange), let proxy = users.proxy(of: exchange) {
      return auth.isEnabled ? authorizer.refusal(of: proxy) : nil
    }
    if exchange.isForwarded, !exchange.headers.has(IdentityFields.claim, IdentityFields.ownRequest) {
      return RPCStatus(
        .failedPrecondition, "etcdserver: a proxy with tenants must connect directly to the members")
    }
    guard auth.isEnabled else { return nil }
    let holder: String = (try? authorizer.credential(ofCertified: users.identity(of: exchange)))?.user ?? ""
    let caller = exchange.headers.token.map { user(ofToken: $0, exchange) ?? "" } ?? holder
    let name = exchange.connection?.certificateName ?? ""
    if (try? auth.checkAdmin(Credential(user: caller, revision: auth.revision))) != nil { return nil }
    return RPCStatus(
      .failedPrecondition,
      "etcdserver: authentication is on, so a proxy with tenants needs "
        + (name.isEmpty
          ? "a client certificate, and the members need --client-cert-auth and its common name in --identity-proxies"
          : "its common name \(goQuoted(name)) in the members' --identity-proxies"))
  }

  func serve(_ request: LedgerRequest, _ exchange: Exchange, _ done: @escaping TenantUsage.Done) {
    // A known token needs no quorum, as for a serializable read.
    if case .user(let token) = request, auth.isEnabled, let user = user(ofToken: token, exchange) {
      return done(.success(Self.reply(user.bytes)))
    }
    member.proposer.awaitReadIndex { [self] failure in
      // Authentication may have been enabled meanwhile.
      if let status = failure ?? (exchange.isClosed ? .timeout : refusal(of: exchange)) {
        return done(.failure(status))
      }
      do throws(RPCStatus) { try answer(request, exchange, done) } catch { done(.failure(error)) }
    }
  }

  private func answer(_ request: LedgerRequest, _ exchange: Exchange, _ done: @escaping TenantUsage.Done)
    throws(RPCStatus)
  {
    switch request {
    case .usage(let prefixes, let leaseTags, let keys):
      let accounts = try usage.accounts(of: prefixes)
      usage.measure(accounts, leaseTags: leaseTags, keys: keys) { [compactions] result in
        compactions.register(accounts)
        done(result)
      }
    case .compact(let prefix, let revision, let user, let prefixes, let certificateID):
      if auth.isEnabled, let certificateID, !auth.hasCertificate(certificateID, user: user) {
        throw .certificateRevoked
      }
      try requireWriter(user, under: prefix)
      compactions.compact(prefix, to: revision, among: prefixes) { [member] failure in
        done(failure.map { .failure($0) } ?? .success(Self.reply(member.status.header().encoded())))
      }
    case .user(let token):
      guard let user = auth.isEnabled ? user(ofToken: token, exchange) : "" else { throw .invalidAuthToken }
      done(.success(Self.reply(user.bytes)))
    }
  }

  private func user(ofToken token: String, _ exchange: Exchange) -> String? {
    authorizer.credential(ofToken: token, for: exchange)?.user
  }

  private func requireWriter(_ user: String, under prefix: Bytes) throws(RPCStatus) {
    switch auth.standingAccess(of: user.isEmpty ? nil : Credential(user: user, revision: auth.revision)) {
    case .unrestricted: return
    case .refused(let status): throw status
    case .limited(_, let write):
      guard
        write.contains(key: prefix, rangeEnd: [])
          || write.keyRanges.contains(where: { $0.key.starts(with: prefix) })
      else { throw .permissionDenied }
    }
  }

  private static func reply(_ string: Bytes) -> Bytes {
    var reply = ByteWriter()
    reply.append(counted: string)
    return reply.bytes
  }
}
