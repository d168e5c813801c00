import Testing

@testable import EtcdCLI
@testable import EtcdOfflineCommands
@testable import EtcdV3Commands

@Suite struct ManualPageTests {
  @Test func `the manual page of a tool has each visible command with its flags`() {
    let page = ManualPage.text(of: CommandTable.root)
    for line in [".SS endpoint status", ".SS snapshot save", ".B \\-\\-prefix\n", ".B \\-\\-endpoints\n"] {
      #expect(page.contains(line), "\(line)")
    }
    #expect(ManualPage.text(of: UtilityTable.root).contains(".SS snapshot restore"))
  }
}
