import EtcdBase

/// Signed tokens whose signature was verified, so that a client's next call costs only a look-up.
package struct VerifiedTokens {
  private struct Claims {
    let revision: UInt64
    /// Seconds since 1970.
    let notBefore: Int64
    let expiry: Int64
  }

  private var table: TokenTable<Claims> = TokenTable(capacity: Limits.Auth.verifiedTokens)

  package init() {}

  /// Nil if the token is not cached, or is not valid at this time.
  package mutating func credential(of text: Key, unixSeconds now: Int64) -> Credential? {
    table.use(text) { $0.notBefore <= now && now <= $0.expiry }
      .map { Credential(user: $0.user, revision: $0.value.revision) }
  }

  /// Caches a token. If the cache is full, the user with the most tokens loses one.
  package mutating func add(_ token: WebToken, as text: Key) {
    let claims = Claims(
      revision: token.credential.revision, notBefore: token.notBefore ?? .min, expiry: token.expiry ?? .max)
    table.insert(text, of: token.credential.user, claims)
  }
}
