import EtcdBase
import Testing

@testable import EtcdConfig

@Suite struct AuthTokenTypeTests {
  private func choice(_ text: String) -> AuthTokenType? {
    do throws(AuthTokenType.Failure) { return try AuthTokenType(parsing: text) } catch { return nil }
  }

  @Test func `kinds without keys; options behind them mean nothing`() {
    #expect(choice("") == AuthTokenType.none)
    #expect(choice("simple") == .simple)
    #expect(choice("simple,a=b") == .simple)
    #expect(choice("foo") == nil)
  }

  @Test func `a signed token's options`() {
    guard case .signed(let options) = choice("jwt,pub-key=p,priv-key=s,sign-method=ES384,ttl=1h,more=1") else {
      Issue.record("not read")
      return
    }
    #expect(options.publicKeyFile == "p")
    #expect(options.privateKeyFile == "s")
    #expect(options.algorithm == "ES384")
    #expect(options.ttl == .seconds(3600))
    #expect(options.unknown == ["more"])
    guard case .signed(let short) = choice("jwt,sign-method=HS256") else {
      Issue.record("not read")
      return
    }
    #expect(short.ttl == .seconds(300))
  }

  @Test(arguments: [
    "jwt", "jwt,sign-method", "jwt,a=b=c", "jwt,sign-method=none", "jwt,sign-method=RS256,sign-method=RS256",
    "jwt,sign-method=RS256,ttl=x",
  ])
  func `options that mean nothing are refused`(text: String) { #expect(choice(text) == nil) }
}
