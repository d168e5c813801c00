import Base
import Config

typealias Flag = Config.Flag<FlagValues>

/// A command with its flags and subcommands. The parser, the help pages and the completion all use it.
struct Command: Sendable {
  /// The usage line. Its first word is the command's name.
  let use: String
  let short: String
  var long = ""
  /// Other names of the command.
  var aliases: [String] = []
  var flags: [Flag] = []
  /// Names of flags that must be given.
  var requiredFlags: [String] = []
  /// Flags that the subcommands accept too.
  var persistentFlags: [Flag] = []
  var commands: [Command] = []
  /// Not shown in help. For commands that only explain why they are not available.
  var isHidden = false
  /// Not in etcd 3.4. An abbreviation that fits both this command and one of 3.4 means the latter.
  var isOurs = false
  /// Nil: the command only groups its subcommands.
  var run: (@Sendable (Invocation) throws(Failure) -> Void)?

  var name: String { String(use.prefix { $0 != " " }) }

  /// Finds a subcommand by its name, an alias or an unambiguous abbreviation.
  func child(_ word: String) -> Command? {
    if let exact = commands.first(where: { $0.name == word || $0.aliases.contains(word) }) { return exact }
    let matches = commands.filter { !$0.isHidden && $0.name.hasPrefix(word) }
    let originals = matches.filter { !$0.isOurs }
    if originals.count == 1 { return originals[0] }
    return matches.count == 1 ? matches[0] : nil
  }

  /// Subcommands whose names resemble an unknown word. As cobra: SuggestionsFor.
  func suggestions(for word: String) -> [String] {
    commands.filter { command in
      !command.isHidden
        && (editDistance(word.lowercased(), command.name.lowercased()) <= 2
          || command.name.lowercased().hasPrefix(word.lowercased()))
    }.map(\.name)
  }
}

/// A command with its parents.
struct CommandPath: Sendable {
  /// From the root to the command. Never empty.
  private(set) var commands: [Command]

  init(_ root: Command) { commands = [root] }

  var command: Command { commands[commands.count - 1] }
  var parents: ArraySlice<Command> { commands.dropLast() }
  /// `etcdctl endpoint status`.
  var name: String { commands.map(\.name).joined(separator: " ") }
  var localFlags: [Flag] {
    command.flags + command.persistentFlags + [.bool("help", "help for \(command.name)", shorthand: "h")]
  }
  var inheritedFlags: [Flag] { parents.flatMap(\.persistentFlags) }
  var allFlags: [Flag] { localFlags + inheritedFlags }

  func appending(_ child: Command) -> CommandPath {
    var longer = self
    longer.commands.append(child)
    return longer
  }
}
