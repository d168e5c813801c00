import EtcdConfig
import Testing

@testable import EtcdCLI
@testable import EtcdV3Commands

@Suite struct CompletionTests {
  private func names(_ words: String...) -> [String] {
    Completer(root: CommandTable.root).complete(words).candidates.map(\.text)
  }

  @Test func `commands are completed at every depth, shortened ones above them included`() {
    #expect(names("mem") == ["member"])
    #expect(names("mem", "") == ["add", "can-stop", "list", "promote", "remove", "replace", "update"])
    #expect(names("--endpoints", "get", "lease", "k") == ["keep-alive"])
    #expect(names("-w", "json", "snapshot", "s") == ["save", "status"])
    #expect(names("help", "le") == ["lease"])
    #expect(names("help", "lease", "g") == ["grant"])
    #expect(names("get", "k") == [] && names("nonsense", "") == [] && names() == [])
    #expect(names("get", "--", "--p") == [])
  }

  @Test func `flags are those of the command and of all commands above it`() {
    #expect(names("endpoint", "status", "--clu") == ["--cluster"])
    #expect(names("get", "--pr") == ["--prefix", "--print-value-only"])
    #expect(names("--dial") == ["--dial-timeout"])
    #expect(names("put", "--prefi") == [])
    let all = Completer(root: CommandTable.root).complete(["get", "-"]).candidates
    #expect(all.allSatisfy { !$0.about.isEmpty && $0.text.hasPrefix("--") })
  }

  @Test func `a flag's value is completed behind a blank and behind =`() {
    #expect(names("get", "-w", "j") == ["json"])
    #expect(names("get", "--order", "") == ["ASCEND", "DESCEND"])
    #expect(names("get", "--sort-by=V") == ["--sort-by=VALUE", "--sort-by=VERSION"])
    #expect(names("get", "--prefix=") == ["--prefix=false", "--prefix=true"])
    #expect(names("get", "--nonsense=") == [] && names("get", "--limit", "") == [])
  }

  @Test func `names of files are left to the shell`() {
    let completer = Completer(root: CommandTable.root)
    for words in [
      ["snapshot", "save", ""], ["snapshot", "restore", "a", "--data-dir", ""], ["get", "--cacert=/"],
      ["--cert", "x"],
    ] {
      #expect(completer.complete(words) == Completer.Completion(wantsFiles: true), "\(words)")
    }
    #expect(!completer.complete(["put", ""]).wantsFiles)
  }
}
