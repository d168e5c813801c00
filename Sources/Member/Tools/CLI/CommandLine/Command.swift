import EtcdBase
import EtcdConfig

package typealias CommandFlag = Flag<FlagValues>

/// A command with its flags and subcommands. The parser, the help pages and the completion all use it.
package struct Command: Sendable {
  /// The usage line. Its first word is the command's name.
  let use: String
  let short: String
  let long: String
  package let flags: [CommandFlag]
  /// Names of flags that must be given.
  package var requiredFlags: [String]
  /// Names of its own flags that `ETCDCTL_` variables can set, as they can set every global flag.
  let environmentFlags: [String]
  /// Flags that the subcommands accept too.
  let persistentFlags: [CommandFlag]
  let commands: [Command]
  /// Not shown in help. For commands that only explain why they are not available.
  let isHidden: Bool
  /// Not in etcd 3.4. An abbreviation that fits both this command and one of 3.4 means the latter.
  let isOurs: Bool
  /// Nil: the command only groups its subcommands.
  let run: (@Sendable (Invocation) throws(Failure) -> Void)?

  package init(
    use: String, short: String, long: String = "", flags: [CommandFlag] = [], requiredFlags: [String] = [],
    environmentFlags: [String] = [], persistentFlags: [CommandFlag] = [], commands: [Command] = [],
    isHidden: Bool = false, isOurs: Bool = false,
    run: (@Sendable (Invocation) throws(Failure) -> Void)? = nil
  ) {
    self.use = use
    self.short = short
    self.long = long
    self.flags = flags
    self.requiredFlags = requiredFlags
    self.environmentFlags = environmentFlags
    self.persistentFlags = persistentFlags
    self.commands = commands
    self.isHidden = isHidden
    self.isOurs = isOurs
    self.run = run
  }

  package var name: String { String(use.prefix { $0 != " " }) }

  /// The subcommands that help pages and completion show, sorted by name.
  var shownCommands: [Command] { commands.filter { !$0.isHidden }.sorted { $0.name < $1.name } }

  /// Finds a subcommand by its name or an unambiguous abbreviation.
  func child(_ word: String) -> Command? {
    if let exact = commands.first(where: { $0.name == word }) { return exact }
    let matches = commands.filter { !$0.isHidden && $0.name.hasPrefix(word) }
    let originals = matches.filter { !$0.isOurs }
    if originals.count == 1 { return originals[0] }
    return matches.count == 1 ? matches[0] : nil
  }

  /// Subcommands whose names resemble an unknown word. As cobra: SuggestionsFor.
  func suggestions(for word: String) -> [String] {
    commands.filter { command in
      // One letter gets the suggestions of etcd 3.4.
      !command.isHidden && !(command.isOurs && word.count == 1)
        && (editDistance(word.lowercased(), command.name.lowercased()) <= 2
          || command.name.lowercased().hasPrefix(word.lowercased()))
    }.map(\.name)
  }
}

/// A command with its parents.
package struct CommandPath: Sendable {
  /// From the root to the command. Never empty.
  private(set) var commands: [Command]

  init(_ root: Command) { commands = [root] }

  package var command: Command { commands[commands.count - 1] }
  var parents: ArraySlice<Command> { commands.dropLast() }
  /// `etcdctl endpoint status`.
  var name: String { commands.map(\.name).joined(separator: " ") }
  var localFlags: [CommandFlag] {
    command.flags + command.persistentFlags + [.bool("help", "help for \(command.name)", shorthand: "h")]
  }
  var inheritedFlags: [CommandFlag] { parents.flatMap(\.persistentFlags) }
  var allFlags: [CommandFlag] { localFlags + inheritedFlags }

  func appending(_ child: Command) -> CommandPath {
    var longer = self
    longer.commands.append(child)
    return longer
  }
}

// Commands that both programs have.
extension Command {
  package static func version(of program: String) -> Command {
    Command(use: "version", short: "Prints the version of \(program)") { _ throws(Failure) in
      Output.line("\(program) version: \(etcdVersion)")
      Output.line("API version: \(etcdAPIVersion)")
    }
  }

  package static let help: Command = Command(
    use: "help [command]", short: "Help about any command",
    long: "Help provides help for any command in the application.\n"
      + "Simply type etcdctl help [path to command] for full details.",
    run: { invocation throws(Failure) in
      let (path, rest) = CommandLineParser.find(invocation.arguments, CommandPath(invocation.path.commands[0]))
      if path.parents.isEmpty, !rest.isEmpty {
        let words = rest.map { "`\($0.text)`" }.joined(separator: " ")
        Output.errorLine("Unknown help topic [\(words)]")
      }
      Output.write(Help.page(for: path))
    })
}
