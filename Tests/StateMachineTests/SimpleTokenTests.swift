import Base
import Testing

@testable import StateMachine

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
    #expect(tokens.held.count == 1)
    #expect(tokens.user(of: "used.1", now: at(60)) == nil, "refused before a sweep has seen it")
    tokens.expire(now: at(60))
    #expect(tokens.held.count == 0)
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
    #expect(tokens.held.count == Limits.Auth.simpleTokens)
    #expect(tokens.user(of: "t.0", now: at(1)) == nil)
    #expect(tokens.user(of: "t.1", now: at(1)) == "a")
  }

  @Test func `sweeps forget all that is over, some at a time`() {
    var tokens = SimpleTokens(ttl: .seconds(10))
    for number in 0..<5_000 { tokens.assign("t.\(number)", to: "a", now: at(0)) }
    tokens.expire(now: at(20))
    #expect(tokens.held.count == 5_000 - Limits.Auth.tokensPerSweep)
    for _ in 0..<5 { tokens.expire(now: at(20)) }
    #expect(tokens.held.count == 0)
  }
}
