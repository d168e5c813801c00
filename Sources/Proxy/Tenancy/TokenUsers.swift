import EtcdBase
import EtcdEvent
import EtcdUpstream
import EtcdWire

/// Finds out from the members whose token a request carries. This only selects the tenant: members still check the token of each call.
final class TokenUsers {
  /// The user is nil while authentication is off.
  typealias Answer = Result<String?, RPCStatus>

  private struct Entry {
    let user: String?
    var checkedAt: Instant
  }

  private let ledger: TenantLedger
  private let loop: EventLoop
  private var entries: [Key: Entry] = [:]
  private var lookups: [Key: [() -> Void]] = [:]
  private var lookupCounts: [ObjectIdentifier?: Int] = [:]
  /// The answer for the requests that are being resumed. Only valid tokens are kept for longer, so that invalid ones cannot evict them.
  private var resuming: (token: Key, answer: Answer)?

  init(_ ledger: TenantLedger, _ loop: EventLoop) { (self.ledger, self.loop) = (ledger, loop) }

  /// Nil if a member has to be asked. Then `hold` is called, and later the function that it returns, during which the answer is known.
  func user(of text: String, connection: ObjectIdentifier?, hold: () -> () -> Void) -> Answer? {
    let token = Key(text)
    guard token.bytes.count <= Limits.Tenants.tokenBytes else { return .failure(.invalidAuthToken) }
    if let resuming, resuming.token == token { return resuming.answer }
    let entry = entries[token]
    let age = entry.map { loop.now - $0.checkedAt } ?? Limits.Tenants.tokenExpiryTime
    if age >= Limits.Tenants.tokenRefreshTime { lookUp(text, for: connection) }
    if let entry, age < Limits.Tenants.tokenExpiryTime { return .success(entry.user) }
    guard lookups[token] != nil else {
      return .failure(RPCStatus(.unavailable, RPCStatus.tooManyRequests.message))
    }
    let resume = hold()
    lookups[token]?.append(resume)
    return nil
  }

  func removeAll() { entries = [:] }

  private func lookUp(_ text: String, for connection: ObjectIdentifier?) {
    let token = Key(text)
    guard lookups[token] == nil, lookupCounts[connection] ?? 0 < Limits.Tenants.lookupsPerConnection else {
      return
    }
    lookups[token] = []
    lookupCounts[connection, default: 0] += 1
    ledger.user(ofToken: text) { [self] answer in
      lookupCounts[connection] = lookupCounts[connection].flatMap { $0 > 1 ? $0 - 1 : nil }
      record(answer, of: token)
      resuming = (token, entries[token].map { .success($0.user) } ?? answer)
      for resume in lookups.removeValue(forKey: token) ?? [] { resume() }
      resuming = nil
    }
  }

  private func record(_ answer: Answer, of token: Key) {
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
