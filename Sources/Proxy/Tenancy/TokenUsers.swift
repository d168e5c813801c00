import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdTelemetry
import EtcdUpstream
import EtcdWire

/// Finds out from the members whose token a request carries. This only selects the tenant: members still check the token of each call.
///
/// For the pages that the proxy serves itself, it also finds out whether a certificate with an ID is still valid.
final class TokenUsers {
  /// The user is nil while authentication is off.
  typealias Answer = Result<String?, RPCStatus>

  enum Credential: Hashable {
    case token(Key)
    case certificate(user: Key, id: String)
  }

  private struct Entry {
    let user: String?
    var checkedAt: Instant
  }

  private let link: ClusterLink
  private var loop: EventLoop { link.loop }
  private var entries: [Credential: Entry] = [:]
  private var lookups: [Credential: [() -> Void]] = [:]
  private var lookupCounts: [ObjectIdentifier?: Int] = [:]
  /// The answer for the requests that are being resumed. Only valid tokens are kept for longer, so that invalid ones cannot evict them.
  private var resuming: (token: Credential, answer: Answer)?

  init(_ link: ClusterLink) { self.link = link }

  /// Nil if a member has to be asked. Then `hold` is called, and later the function that it returns, during which the answer is known.
  func user(of token: Credential, connection: ObjectIdentifier?, hold: () -> () -> Void) -> Answer? {
    if case .token(let text) = token, text.bytes.count > Limits.Tenants.tokenBytes {
      return .failure(.invalidAuthToken)
    }
    if let resuming, resuming.token == token { return resuming.answer }
    let entry = entries[token]
    let age = entry.map { loop.now - $0.checkedAt } ?? Limits.Tenants.tokenExpiryTime
    if age >= Limits.Tenants.tokenRefreshTime { lookUp(token, for: connection) }
    let lifetime: TimeSpan =
      if case .token = token { Limits.Tenants.tokenExpiryTime } else { Limits.Tenants.tokenRefreshTime }
    if let entry, age < lifetime { return .success(entry.user) }
    guard lookups[token] != nil else {
      return .failure(RPCStatus(.unavailable, RPCStatus.tooManyRequests.message))
    }
    let resume = hold()
    lookups[token]?.append(resume)
    return nil
  }

  func removeAll() { entries = [:] }

  private func lookUp(_ token: Credential, for connection: ObjectIdentifier?) {
    guard lookups[token] == nil, lookupCounts[connection] ?? 0 < Limits.Tenants.lookupsPerConnection else {
      return
    }
    lookups[token] = []
    lookupCounts[connection, default: 0] += 1
    ask(about: token) { [self] answer in
      lookupCounts[connection] = lookupCounts[connection].flatMap { $0 > 1 ? $0 - 1 : nil }
      record(answer, of: token)
      resuming = (token, entries[token].map { .success($0.user) } ?? answer)
      for resume in lookups.removeValue(forKey: token) ?? [] { resume() }
      resuming = nil
    }
  }

  private func ask(about credential: Credential, _ done: @escaping (Answer) -> Void) {
    switch credential {
    case .token(let text): TenantLedger(link.members).user(ofToken: String(utf8: text.bytes), done)
    case .certificate(let user, let id):
      let name = String(utf8: user.bytes)
      var claim = HeaderList()
      claim.addClaim(ofUser: name, certificateID: id)
      link.client.probe(RangeRequest(probing: [0]), metadata: claim, timeout: Limits.Page.healthTimeout) {
        if let failure = $0, failure != .permissionDenied {
          done(.failure(failure))
        } else {
          done(.success(name))
        }
      }
    }
  }

  private func record(_ answer: Answer, of token: Credential) {
    switch answer {
    case .success(let user):
      if entries.count >= Limits.Tenants.knownTokens { removeAll() }
      entries[token] = Entry(user: user, checkedAt: loop.now)
    // During an outage, the caller keeps its tenant, so that a mirror can go on serving.
    case .failure(let status) where [.unavailable, .deadlineExceeded].contains(status.code):
      entries[token]?.checkedAt = loop.now
    case .failure: entries[token] = nil
    }
  }
}
