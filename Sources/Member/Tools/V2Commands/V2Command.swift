import EtcdCLI
import EtcdConfig

/// One command of the v2 mode: a row of `V2CommandTable`.
struct V2Command: Sendable {
  let name: String
  let usage: String
  var arguments = ""
  var description = ""
  var flags: [CommandFlag] = []
  var subcommands: [V2Command] = []
  var run: @Sendable (V2Invocation) throws(V2Failure) -> Void = { _ throws(V2Failure) in }

  static let help = CommandFlag.bool("help", "show help", shorthand: "h")
  /// With `--help`, which help pages do not list. As etcd 3.4.
  var allFlags: [CommandFlag] { flags + [Self.help] }

  /// Moves the command's flags and their values before the arguments, because package `flag` stops at the first
  /// argument. Words after `--` stay in place. As urfave/cli 1.22: command.go, reorderArgs.
  func reordered(_ words: ArraySlice<Argument>) -> [Argument] {
    var flagWords: [Argument] = []
    var rest: [Argument] = []
    var mayBeValue = false
    for (index, word) in zip(words.indices, words) {
      let text = word.text
      if text == "--" {
        rest += words[index...]
        break
      }
      if mayBeValue, !text.hasPrefix("-") {
        mayBeValue = false
        flagWords.append(word)
      } else if isOwnFlag(text) {
        flagWords.append(word)
        mayBeValue = !text.contains("=")
      } else {
        rest.append(word)
      }
    }
    return flagWords + rest
  }

  private func isOwnFlag(_ word: String) -> Bool {
    guard word.hasPrefix("-") else { return false }
    let name = word.drop { $0 == "-" }.prefix { $0 != "=" }
    return allFlags.contains { $0.name == name || $0.shorthand.map { $0 == name } == true }
  }
}
