import EtcdConfig
import Testing

@testable import EtcdCLI
@testable import EtcdOfflineCommands

struct UtilityTests {
  private func outcome(_ words: String...) -> CommandLineParser.Outcome {
    CommandLineParser.parse(words.map { Argument($0) }, root: UtilityTable.root)
  }

  @Test func `a command without its required flags names all that are missing`() {
    guard case .misused(_, let text, _) = outcome("backup", "--wal-dir", "w") else {
      Issue.record("a backup of nothing")
      return
    }
    #expect(text == "required flag(s) \"backup-dir\", \"data-dir\" not set")
    guard case .run(let path, _, _) = outcome("snapshot", "restore", "file", "--data-dir", "d") else {
      Issue.record("restore with its flags")
      return
    }
    #expect(path.name == "etcdutl snapshot restore")
  }

  @Test func `stores are migrated to 3.4 to 3.7`() throws {
    for text in ["3.4", "3.5", "3.6", "3.7"] { _ = try StoreMigration.version(text) }
    for text in ["", "3", "3.5.0", "3.3", "3.8", "a.b", "4.0"] {
      #expect(throws: Failure.self) { try StoreMigration.version(text) }
    }
  }

  @Test func `the completion knows the commands of etcdutl`() {
    let completer = Completer(root: UtilityTable.root)
    #expect(completer.complete(["snapshot", ""]).candidates.map(\.text) == ["restore", "status"])
    #expect(completer.complete(["hashkv", ""]).wantsFiles)
    #expect(completer.complete(["mig"]).candidates.map(\.text) == ["migrate"])
  }
}
