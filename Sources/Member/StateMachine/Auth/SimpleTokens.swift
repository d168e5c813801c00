import Base

/// Simple tokens. The members that applied the sign-in know them, and forget them when unused for a while or at a
/// restart.
///
/// Each member counts from the token's last use there. No stored state depends on that time. As etcd 3.4:
/// auth/simple_token.go.
package struct SimpleTokens: Sendable {
  struct Held {
    var user: String
    var deadline: Instant
  }

  private let ttl: TimeSpan
  private(set) var held: [Key: Held] = [:]
  /// All tokens, in the order in which their deadlines were last checked. Those before `head` are removed.
  private var queue: [Key] = []
  private var head = 0

  package init(ttl: TimeSpan) { self.ttl = ttl }

  /// Assigns a token to a user. If there are too many, the one that was checked longest ago is forgotten.
  package mutating func assign(_ token: String, to user: String, now: Instant) {
    if held.count >= Limits.Auth.simpleTokens { dropFirst() }
    let key = Key(token)
    if held.updateValue(Held(user: user, deadline: now + ttl), forKey: key) == nil { queue.append(key) }
  }

  /// The user of a token, whose time starts anew.
  package mutating func user(of token: String, now: Instant) -> String? {
    let key = Key(token)
    guard let found = held[key], found.deadline > now else { return nil }
    held[key]?.deadline = now + ttl
    return found.user
  }

  /// Forgets the tokens of a user.
  package mutating func forget(user: String) {
    held = held.filter { !$0.value.user.utf8.elementsEqual(user.utf8) }
  }

  package mutating func removeAll() {
    held = [:]
    queue = []
    head = 0
  }

  /// Forgets expired tokens. Checks a bounded number of them, those first that were checked longest ago.
  package mutating func expire(now: Instant) {
    // Stop where the queue ended before: tokens in use move to the end.
    var left = min(Limits.Auth.tokensPerSweep, queue.count - head)
    while left > 0, head < queue.count {
      let key = queue[head]
      guard let found = held[key] else {
        head += 1
        continue
      }
      // The token may have been used since. Then it moves to the end of the queue.
      if found.deadline <= now { held[key] = nil } else { queue.append(key) }
      head += 1
      left -= 1
    }
    compact()
  }

  private mutating func dropFirst() {
    while head < queue.count {
      head += 1
      if held.removeValue(forKey: queue[head - 1]) != nil { return }
    }
  }

  private mutating func compact() {
    guard head > 0, head * 2 >= queue.count else { return }
    queue.removeFirst(head)
    head = 0
  }
}
