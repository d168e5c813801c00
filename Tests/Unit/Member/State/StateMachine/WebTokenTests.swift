import EtcdBase
import Testing

@testable import EtcdStateMachine

@Suite struct WebTokenTests {
  @Test func `a token is read as it was written`() throws {
    let who = WebToken.Subject(Credential(user: "a<\"é", revision: 7), passwordStamp: .max)
    let unsigned = WebToken.unsigned(who, algorithm: "RS256", expiry: 1_700_000_000)
    let token = try #require(WebToken(WebToken.text(signed: unsigned, signature: [1, 2, 255])))
    #expect(token.subject == who)
    #expect(token.algorithm == "RS256")
    #expect(token.expiry == 1_700_000_000)
    #expect(token.signed == unsigned)
    #expect(token.signature == [1, 2, 255])
    #expect(token.isDue(unixSeconds: 1_700_000_000))
    #expect(!token.isDue(unixSeconds: 1_700_000_001))
  }

  @Test func `header and claims are what Go writes`() {
    let unsigned = WebToken.unsigned(
      WebToken.Subject(Credential(user: "root", revision: 3)), algorithm: "ES512", expiry: 5)
    #expect(
      String(utf8: unsigned)
        == "eyJhbGciOiJFUzUxMiIsInR5cCI6IkpXVCJ9.eyJleHAiOjUsInJldmlzaW9uIjozLCJ1c2VybmFtZSI6InJvb3QifQ")
  }

  /// A token with these claims and no signature.
  private func token(_ claims: String, header: String = #"{"alg":"HS256"}"#) -> WebToken? {
    func encoded(_ text: String) -> String {
      Base64.encode(text.bytes).replacing("+", with: "-").replacing("/", with: "_").replacing("=", with: "")
    }
    return WebToken("\(encoded(header)).\(encoded(claims)).")
  }

  @Test(arguments: [
    "{}", "[]", "1", "{", #"{"username":"a"}"#, #"{"revision":1}"#, #"{"username":1,"revision":1}"#,
    #"{"username":"a","revision":"1"}"#, #"{"username":"a","revision":-1}"#,
    #"{"username":"a","revision":1e300}"#,
    #"{"username":"a","revision":1,"exp":"soon"}"#, #"{"username":"a","revision":1,"exp":1e300}"#,
    #"{"username":"a","revision":1,"nbf":{}}"#,
  ])
  func `claims that name no user, no revision or no time make no token`(claims: String) {
    #expect(token(claims) == nil)
  }

  @Test func `times are optional`() throws {
    let free = try #require(token(#"{"username":"a","revision":1}"#))
    #expect(free.isDue(unixSeconds: 0) && free.isDue(unixSeconds: .max))
    let later = try #require(token(#"{"username":"a","revision":1,"nbf":10}"#))
    #expect(!later.isDue(unixSeconds: 9) && later.isDue(unixSeconds: 10))
  }

  @Test(arguments: ["", ".", "..", "a.b", "a.b.c", "e30.e30.e30.e30", "e30=.e30.", "+/.e30."])
  func `what is no token is none`(text: String) { #expect(WebToken(text) == nil) }

  @Test func `a token without algorithm or of enormous length is none`() {
    #expect(token(#"{"username":"a","revision":1}"#, header: "{}") == nil)
    #expect(
      token(#"{"username":"\#(String(repeating: "a", count: Limits.Auth.webTokenBytes))","revision":1}"#) == nil
    )
  }
}
