import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdInternalClient
import EtcdMirroring
import EtcdTLS
import EtcdUpstream
import EtcdWire

/// Exchanges the credentials of Basic authentication for tokens, so that members need not hash a password for each request.
///
/// A cached token needs no expiry: members check it with each call, and a password change revokes it. Keeping it also lets a mirror
/// recognize the client during an outage.
final class PasswordTokens {
  /// The token is empty while authentication is off.
  typealias Answer = Result<String, RPCStatus>

  private struct Entry {
    let token: String
    let receivedAt: Instant
  }

  /// Nil without a mirror.
  var offline: OfflineLogins?
  private let link: ClusterLink
  /// The tables are indexed by a keyed hash, and hold no password.
  private let secret: Bytes = secureRandomBytes(AuthenticatedCipher.keyBytes)
  private var entries: [Key: Entry] = [:]
  /// When each wrong password may be tried again. The table is separate, so that guesses displace no token.
  private var wrongUntil: [Key: Instant] = [:]
  private var logins: [Key: [(Answer) -> Void]] = [:]
  private var loginCounts: [String: Int] = [:]

  init(_ link: ClusterLink) { self.link = link }

  func token(for credentials: BasicCredentials, _ exchange: Exchange, _ done: @escaping (Answer) -> Void) {
    let id = id(of: credentials)
    if let entry = entries[id], isUsable(entry) { return done(.success(entry.token)) }
    if let until = wrongUntil[id], link.loop.now < until, link.members.table.reachesLeader {
      return done(.failure(.authFailed))
    }
    if logins[id]?.append(done) != nil { return }
    let client = exchange.clientAddress
    guard loginCounts[client, default: 0] < Limits.KeyReads.loginsPerClient else {
      return done(.failure(.tooManyRequests))
    }
    logins[id] = [done]
    loginCounts[client, default: 0] += 1
    let request = AuthenticateRequest(name: credentials.name, password: credentials.password)
    let finish: (Answer) -> Void = { [self] in loginEnded($0, id, client: client) }
    var metadata = HeaderList()
    ForwardedFields.addClients(exchange.headers, client, to: &metadata)
    guard let offline, offline.savesPasswords else { return askMember(request, metadata, finish) }
    // An outage may just have begun, in which only the mirror can answer.
    link.members.outage.whenDecided { [self] in
      offline.logIn(request, exchange) { [self] answer in
        if let answer { finish(answer) } else { askMember(request, metadata, finish) }
      }
    }
  }

  private func askMember(
    _ request: AuthenticateRequest, _ metadata: HeaderList, _ finish: @escaping (Answer) -> Void
  ) {
    let observer: ((Bytes) -> Void)? = offline?.observer(of: request)
    link.client.callOnce(
      "/etcdserverpb.Auth/Authenticate", request, metadata: metadata, timeout: Limits.KeyReads.loginTimeout
    ) { reply in
      if case .success(let message) = reply { observer?(message) }
      finish(
        reply.flatMap {
          (try? AuthenticateResponse(decoding: $0)).map { .success($0.token) } ?? .failure(.authFailed)
        })
    }
  }

  private func loginEnded(_ reply: Answer, _ id: Key, client: String) {
    loginCounts[client] = loginCounts[client].flatMap { $0 > 1 ? $0 - 1 : nil }
    let answer = answer(to: reply, earlier: entries.removeValue(forKey: id)?.token)
    if case .success(let token) = answer {
      if entries.count >= Limits.KeyReads.passwords { entries.remove(at: entries.startIndex) }
      entries[id] = Entry(token: token, receivedAt: link.loop.now)
    } else if answer == .failure(.authFailed) {
      if wrongUntil.count >= Limits.KeyReads.passwords { forgetWrongPasswords() }
      wrongUntil[id] = link.loop.now + Limits.KeyReads.wrongPasswordTime
    }
    for done in logins.removeValue(forKey: id) ?? [] { done(answer) }
  }

  private func isUsable(_ entry: Entry) -> Bool {
    !entry.token.isEmpty || link.loop.now - entry.receivedAt < Limits.KeyReads.anonymousTime
      || !link.members.table.reachesLeader
  }

  private func answer(to reply: Answer, earlier: String?) -> Answer {
    guard case .failure(let error) = reply else { return reply }
    if error.isOutage, let earlier { return .success(earlier) }
    return error == .authNotEnabled ? .success("") : reply
  }

  /// Returns true if the error shows that the token is outdated. The next request then logs in again.
  func discard(_ token: String, of credentials: BasicCredentials, after error: RPCStatus) -> Bool {
    guard
      error == .invalidAuthToken || error == .authOldRevision
        || token.isEmpty && (error == .userEmpty || error.code == .permissionDenied)
    else { return false }
    let id = id(of: credentials)
    if entries[id]?.token == token { entries[id] = nil }
    return true
  }

  func removeAll() { entries = [:] }
  func forgetWrongPasswords() { wrongUntil = [:] }

  private func id(of credentials: BasicCredentials) -> Key {
    Key(AuthenticatedCipher.derive(from: secret, for: "\(credentials.name):\(credentials.password)".bytes))
  }
}
