import EtcdBase
import Testing

@testable import EtcdStateMachine

@Suite struct SimpleTokenTests {
  private func at(_ seconds: Int64) -> Instant { Instant(nanoseconds: seconds * 1_000_000_000) }

  @Test func `a token lives as long as it is used`() {
    var tokens = SimpleTokens(ttl: .seconds(10))
    tokens.assign("used.1", to: "a", now: at(0))
    tokens.assign("unused.2", to: "a", now: at(0))
    for second in stride(from: Int64(5), to: 50, by: 5) {
      #expect(tokens.user(of: "used.1", now: at(second)) == "a")
      tokens.expire(now: at(second))
    }
    #expect(tokens.user(of: "unused.2", now: at(50)) == nil)
    #expect(tokens.count == 1)
    #expect(tokens.user(of: "used.1", now: at(60)) == nil, "refused before a sweep has seen it")
    tokens.expire(now: at(60))
    #expect(tokens.count == 0)
  }

  @Test func `a user's tokens can be forgotten, the others' stay`() {
    var tokens = SimpleTokens(ttl: .seconds(10))
    for (token, user) in [("x.1", "a"), ("x.2", "b"), ("x.3", "a")] {
      tokens.assign(token, to: user, now: at(0))
    }
    tokens.forget(user: "a")
    #expect(["x.1", "x.2", "x.3"].map { tokens.user(of: $0, now: at(1)) } == [nil, "b", nil])
    tokens.removeAll()
    #expect(tokens.user(of: "x.2", now: at(1)) == nil)
  }

  @Test func `the number of tokens is bounded; the oldest goes first`() {
    var tokens = SimpleTokens(ttl: .seconds(10))
    for number in 0...Limits.Auth.simpleTokens { tokens.assign("t.\(number)", to: "a", now: at(0)) }
    #expect(tokens.count == Limits.Auth.simpleTokens)
    #expect(tokens.user(of: "t.0", now: at(1)) == nil)
    #expect(tokens.user(of: "t.1", now: at(1)) == "a")
  }

  @Test func `a user who fills the table loses only its own tokens`() {
    var tokens = SimpleTokens(ttl: .seconds(10))
    tokens.assign("quiet.0", to: "quiet", now: at(0))
    for number in 0...Limits.Auth.simpleTokens { tokens.assign("t.\(number)", to: "busy", now: at(0)) }
    #expect(tokens.user(of: "quiet.0", now: at(1)) == "quiet")
    #expect(tokens.user(of: "t.1", now: at(1)) == nil)
  }

  @Test func `a user who fills the cache of signed tokens loses only its own`() throws {
    func token(of user: String) throws -> WebToken {
      let signed: Bytes = WebToken.unsigned(
        WebToken.Subject(Credential(user: user, revision: 1)), algorithm: "HS256", expiry: 10)
      return try #require(WebToken(WebToken.text(signed: signed, signature: [1])))
    }
    var cache = VerifiedTokens()
    cache.add(try token(of: "quiet"), as: Key("quiet"))
    let busy: WebToken = try token(of: "busy")
    for number in 0...Limits.Auth.verifiedTokens { cache.add(busy, as: Key("\(number)")) }
    #expect(
      cache.subject(of: Key("quiet"), unixSeconds: 10)?.credential == Credential(user: "quiet", revision: 1))
    #expect(cache.subject(of: Key("quiet"), unixSeconds: 11) == nil)
  }

  @Test func `the table evicts the least recently used token of a user with the most`() {
    let capacity: Int = 40
    var random = SeededRandom(seed: 1)
    var table = TokenTable<Int>(capacity: capacity)
    // The tokens of each user, the least recently used first.
    var model: [[Int]] = Array(repeating: [], count: 24)
    func holds(_ token: Int) -> Bool {
      var copy: TokenTable<Int> = table
      return copy.use(Key("\(token)")) { _ in true } != nil
    }
    for token in 0..<3_000 {
      let user = Int(min(random.next() % 24, random.next() % 24))
      switch random.next() % 10 {
      case 0:
        table.removeAll(of: "\(user)")
        model[user] = []
      case 1...3 where !model[user].isEmpty:
        let used: Int = model[user].remove(at: Int(random.next() % UInt64(model[user].count)))
        let found: (user: String, value: Int)? = table.use(Key("\(used)")) { _ in true }
        #expect(found?.value == used)
        model[user].append(used)
      default:
        let wasFull: Bool = table.count == capacity
        table.insert(Key("\(token)"), of: "\(user)", token)
        if wasFull {
          let most: Int = model.map(\.count).max() ?? 0
          let victims: [Int] = model.indices.filter { model[$0].count == most && !holds(model[$0][0]) }
          #expect(victims.count == 1)
          for victim in victims { model[victim].removeFirst() }
        }
        model[user].append(token)
      }
      #expect(table.count == model.joined().count)
    }
    let lost: [Int] = model.flatMap { $0 }.filter { !holds($0) }
    #expect(lost.isEmpty)
  }

  @Test func `sweeps forget all that is over, some at a time`() {
    var tokens = SimpleTokens(ttl: .seconds(10))
    for number in 0..<5_000 { tokens.assign("t.\(number)", to: "a", now: at(0)) }
    tokens.expire(now: at(20))
    #expect(tokens.count == 5_000 - Limits.Auth.tokensPerSweep)
    for _ in 0..<5 { tokens.expire(now: at(20)) }
    #expect(tokens.count == 0)
  }
}
