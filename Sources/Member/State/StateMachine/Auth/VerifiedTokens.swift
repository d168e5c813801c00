import EtcdBase

/// Signed tokens whose signature was verified, so that a client's next call costs only a look-up.
package struct VerifiedTokens {
  private struct Claims {
    let subject: WebToken.Subject
    /// Seconds since 1970.
    let notBefore: Int64
    let expiry: Int64
  }

  private var table: TokenTable<Claims> = TokenTable(capacity: Limits.Auth.verifiedTokens)

  package init() {}

  /// Nil if the token is not cached, or is not valid at this time.
  package mutating func subject(of text: Key, unixSeconds now: Int64) -> WebToken.Subject? {
    table.use(text) { $0.notBefore <= now && now <= $0.expiry }?.value.subject
  }

  /// Caches a token. If the cache is full, the user with the most tokens loses one.
  package mutating func add(_ token: WebToken, as text: Key) {
    let claims = Claims(
      subject: token.subject, notBefore: token.notBefore ?? .min, expiry: token.expiry ?? .max)
    table.insert(text, of: token.subject.credential.user, claims)
  }
}
