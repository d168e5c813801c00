import EtcdBase
import Testing

@testable import EtcdConfig

@Suite struct DiscoveryTokenSettingsTests {
  private func outcome(_ words: String...) -> ConfigOutcome {
    EtcdConfigTests.outcome(["discovery-token"] + words)
  }

  @Test func `size and endpoints, in either form of a flag`() throws {
    guard case .token(let plain) = outcome() else { throw Missing() }
    #expect(plain.size == 3)
    #expect(plain.endpoints == ["http://127.0.0.1:2379"])
    guard case .token(let settings) = outcome("--size", "5", "-endpoints=10.0.0.1:2379,https://b:1") else {
      throw Missing()
    }
    #expect(settings.size == 5)
    #expect(settings.endpoints == ["http://10.0.0.1:2379", "https://b:1"])
  }

  @Test(arguments: [
    ["--size", "0"], ["--size=x"], ["--size=65"], ["--size"], ["--nosuch"], ["word"], ["--endpoints="],
    ["--endpoints", "ftp://x:1"], ["--endpoints", "http://x:1/path"], ["---size=3"],
  ])
  func `mistakes end with 2 and the usage`(words: [String]) throws {
    guard case .exit(2, "", let errors) = EtcdConfigTests.outcome(["discovery-token"] + words) else {
      throw Missing()
    }
    #expect(errors.contains("Usage:"))
  }

  private struct Missing: Error {}
}
