import EtcdBase

/// Simple tokens. The members that applied the sign-in know them, and forget them when unused for a while or at a
/// restart.
///
/// Each member counts from the token's last use there. No stored state depends on that time. As etcd 3.4:
/// auth/simple_token.go.
package struct SimpleTokens {
  private let ttl: TimeSpan
  /// Each token with the time at which it expires.
  private var table: TokenTable<Instant> = TokenTable(capacity: Limits.Auth.simpleTokens)

  package init(ttl: TimeSpan) { self.ttl = ttl }

  var count: Int { table.count }

  /// Assigns a token to a user. If there are too many tokens, the user with the most loses one.
  package mutating func assign(_ token: String, to user: String, now: Instant) {
    table.insert(Key(token), of: user, now + ttl)
  }

  /// The user of a token, whose time starts anew.
  package mutating func user(of token: String, now: Instant) -> String? {
    let renewed: Instant = now + ttl
    return table.use(Key(token)) { deadline in
      guard deadline > now else { return false }
      deadline = renewed
      return true
    }?.user
  }

  /// Forgets the tokens of a user.
  package mutating func forget(user: String) { table.removeAll(of: user) }

  package mutating func removeAll() { self = SimpleTokens(ttl: ttl) }

  /// Forgets expired tokens. Checks a bounded number of them, those first that were checked longest ago.
  package mutating func expire(now: Instant) { table.sweep(limit: Limits.Auth.tokensPerSweep) { $0 <= now } }
}
