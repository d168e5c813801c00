import EtcdBase
import Testing

@testable import EtcdMemberPages

@Suite struct LogLevelPageTests {
  @Test(arguments: [
    (#"{"Level":"INFO"}"#, "INFO"), (#"{"level":"zz","LEVEL":"x"} rest"#, "x"), ("null", ""), ("{}", ""),
    (#"{"Level":null}"#, ""), (#"{"Level":5}"#, nil), ("[]", nil), ("", nil), ("{", nil), ("5", nil),
  ])
  func `the level in a body`(body: String, level: String?) {
    #expect(LogLevelPage.level(in: body.bytes) == level)
  }
}
