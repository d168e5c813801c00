import EtcdBase
import EtcdConfig

/// Finds the command of a command line and parses its flags. As spf13/cobra and spf13/pflag: flags may be anywhere
/// before `--`.
package enum CommandLineParser {
  package enum Outcome {
    case run(CommandPath, FlagValues, [Argument])
    case help(CommandPath)
    /// Unknown command. The text is cobra's.
    case unknown(String)
    /// Bad flag. Holds the command whose usage to print, cobra's text, and the parser's suggestion.
    case misused(CommandPath, String, suggestion: String = "")
  }

  package static func parse(_ words: [Argument], root: Command) -> Outcome {
    let (path, rest) = find(words, CommandPath(root))
    if path.parents.isEmpty, let index = firstPlainWord(rest, path) {
      return .unknown(unknown(rest[index].text, path))
    }
    var values = FlagValues(path.allFlags)
    // A hidden command has no flags. It prints the same text for any arguments.
    if path.command.isHidden { return .run(path, values, rest) }
    let arguments: [Argument]
    var parser = FlagParser(path.allFlags, .pflag)
    do throws(FlagParser<FlagValues>.Stop) { arguments = try parser.parse(rest, into: &values) } catch {
      guard case .malformed(let text) = error else { return .help(path) }
      return .misused(path, text, suggestion: parser.suggestion)
    }
    if values.bool("help") || path.command.run == nil { return .help(path) }
    let missing = path.command.requiredFlags.filter { !values.isChanged($0) }
    if !missing.isEmpty {
      return .misused(path, "required flag(s) \(missing.map { goQuoted($0) }.joined(separator: ", ")) not set")
    }
    return .run(path, values, arguments)
  }

  /// When the help of a group is printed, returns a hint if an unknown word resembles one of its subcommands. etcd 3.4
  /// prints only the help.
  static func hint(_ words: [Argument], _ path: CommandPath) -> String? {
    let (_, rest) = find(words, CommandPath(path.commands[0]))
    guard path.command.run == nil, let word = firstPlainWord(rest, path).map({ rest[$0] }),
      !path.command.suggestions(for: word.text).isEmpty
    else { return nil }
    return unknown(word.text, path)
  }

  private static func unknown(_ word: String, _ path: CommandPath) -> String {
    let text = "unknown command \(goQuoted(word)) for \(goQuoted(path.name))"
    let suggestions = path.command.suggestions(for: word)
    if suggestions.isEmpty { return text }
    return text + "\n\nDid you mean this?\n" + suggestions.map { "\t\($0)\n" }.joined()
  }

  // MARK: Finding

  /// Descends as long as words name subcommands. Returns the last command, and the words without the names of commands.
  static func find(_ words: [Argument], _ path: CommandPath) -> (CommandPath, [Argument]) {
    guard let index = firstPlainWord(words, path), let child = path.command.child(words[index].text) else {
      return (path, words)
    }
    return find(Array(words[..<index] + words[(index + 1)...]), path.appending(child))
  }

  /// Number of words that a flag occupies, with its value. 0: the word is not a flag. An unknown flag may belong to a
  /// subcommand; it is assumed to have a value.
  private static func width(_ word: String, _ flags: [CommandFlag]) -> Int {
    guard word.hasPrefix("-"), word.count > 1 else { return 0 }
    if word.contains("=") { return 1 }
    if word.hasPrefix("--") {
      return flags.first { $0.name == word.dropFirst(2) }?.isSwitch == true ? 1 : 2
    }
    guard word.count == 2 else { return 1 }
    return flags.first { $0.shorthand == String(word.dropFirst()) }?.isSwitch == true ? 1 : 2
  }

  /// The index of the first word before `--` that is neither a flag nor its value.
  private static func firstPlainWord(_ words: [Argument], _ path: CommandPath) -> Int? {
    let flags = path.allFlags
    var index = 0
    while index < words.count {
      let word = words[index].text
      if word == "--" { break }
      let width = width(word, flags)
      if width == 0, !word.isEmpty, word != "-" { return index }
      index += max(1, width)
    }
    return nil
  }
}
