import EtcdBase
import EtcdConfig

/// Computes the candidates for the last word of a command line.
struct Completer {
  struct Candidate: Equatable {
    var text: String
    var about = ""
  }
  struct Completion: Equatable {
    var candidates: [Candidate] = []
    var wantsFiles = false
  }

  let root: Command

  /// - Parameter words: the words after the program's name. The last one is incomplete and may be empty.
  func complete(_ words: [String]) -> Completion {
    guard let typed = words.last else { return Completion() }
    var path = CommandPath(root)
    // The flag that still needs a value.
    var awaited: CommandFlag?
    var hasPlainWords = false
    for word in words.dropLast() {
      if awaited != nil {
        awaited = nil
      } else if word == "--" {
        return Completion()
      } else if word.hasPrefix("-") {
        awaited = waiting(word, path)
      } else if !hasPlainWords, path.command.name == "help", path.commands.count == 2 {
        path = CommandPath(root)
        if let child = root.child(word) { path = path.appending(child) }
      } else if !hasPlainWords, let child = path.command.child(word) {
        path = path.appending(child)
      } else {
        hasPlainWords = true
      }
    }
    if let awaited { return values(of: awaited, typed, before: "") }
    if typed.hasPrefix("-") { return flag(typed, path) }
    return command(typed, path, hasPlainWords)
  }

  private func waiting(_ word: String, _ path: CommandPath) -> CommandFlag? {
    let flag = path.allFlags.first { "--\($0.name)" == word || $0.shorthand.map { "-\($0)" } == word }
    return flag?.isSwitch == true ? nil : flag
  }

  // MARK: Flags

  private func flag(_ typed: String, _ path: CommandPath) -> Completion {
    if let (name, value) = typed.cut(at: "=") {
      guard let flag = path.allFlags.first(where: { "--\($0.name)" == name }) else { return Completion() }
      return values(of: flag, value, before: "\(name)=")
    }
    let found = path.allFlags.filter { "--\($0.name)".hasPrefix(typed) }.sorted { $0.name < $1.name }
    return Completion(candidates: found.map { Candidate(text: "--\($0.name)", about: $0.help) })
  }

  private static let values = [
    "write-out": ["fields", "json", "protobuf", "simple", "table"], "order": ["ASCEND", "DESCEND"],
    "sort-by": ["CREATE", "KEY", "MODIFY", "VALUE", "VERSION"], "consistency": ["l", "s"],
  ]
  private static let files: Set<String> = [
    "cert", "key", "cacert", "data-dir", "wal-dir", "backup-dir", "backup-wal-dir", "dest-cert", "dest-key",
    "dest-cacert", "certs-dir", "join-secret-file", "trusted-secret-file", "dir",
  ]

  private func values(of flag: CommandFlag, _ typed: String, before: String) -> Completion {
    if Self.files.contains(flag.name) { return Completion(wantsFiles: true) }
    let known = flag.isSwitch ? ["false", "true"] : Self.values[flag.name] ?? []
    return Completion(
      candidates: known.filter { $0.hasPrefix(typed) }.map { Candidate(text: before + $0) })
  }

  // MARK: Commands

  private func command(_ typed: String, _ path: CommandPath, _ hasPlainWords: Bool) -> Completion {
    let isHelp = path.commands.count == 2 && path.command.name == "help"
    let children = (isHelp ? root : path.command).shownCommands
    if children.isEmpty {
      return Completion(wantsFiles: path.parents.last?.name == "snapshot" || path.command.name == "hashkv")
    }
    if hasPlainWords { return Completion() }
    let found = children.filter { $0.name.hasPrefix(typed) }
    return Completion(candidates: found.map { Candidate(text: $0.name, about: $0.short) })
  }
}
