import EtcdBase
import EtcdCLI
import EtcdConfig

/// Help pages of the v2 mode, in the layout of urfave/cli.
enum V2Help {
  static func program() -> String {
    var page = """
      NAME:
         etcdctl - A simple command line client for etcd.

      USAGE:
         etcdctl [global options] command [command options] [arguments...]

      VERSION:
         \(etcdVersion)

      COMMANDS:

      """
    page += rows(
      V2CommandTable.all.map { ($0.name, $0.usage) } + [
        ("help, h", "Shows a list of commands or help for one command")
      ])
    page += "\nGLOBAL OPTIONS:\n"
    return page + rows(V2CommandTable.globalFlags.map(row))
  }

  /// - Parameter isTopic: requested as `help NAME`, which does not list subcommands.
  static func page(of command: V2Command, _ path: [String], isTopic: Bool = false) -> String {
    let words = path.joined(separator: " ")
    var page = "NAME:\n   \(words) - \(command.usage)\n\nUSAGE:\n   \(words)"
    if !command.subcommands.isEmpty, !isTopic {
      page += " command [command options] [arguments...]\n\nCOMMANDS:\n"
      page += rows(command.subcommands.map { ($0.name, $0.usage) })
      return page + "\nOPTIONS:\n" + rows([row(V2Command.help)]) + "   \n"
    }
    if !command.flags.isEmpty { page += " [command options]" }
    page += " " + (command.arguments.isEmpty ? "[arguments...]" : command.arguments) + "\n"
    if !command.description.isEmpty { page += "\nDESCRIPTION:\n   \(command.description)\n" }
    if !command.flags.isEmpty { page += "\nOPTIONS:\n" + rows(command.flags.map(row)) + "   \n" }
    return page
  }

  private static func row(_ flag: CommandFlag) -> (String, String) {
    // The word in back quotes names the value. As urfave/cli: flag.go, unquoteUsage.
    let parts = flag.help.split(separator: "`", maxSplits: 2, omittingEmptySubsequences: false)
    let value = flag.isSwitch ? "" : " " + (parts.count == 3 ? parts[1] : "value")
    let help = parts.count == 3 ? parts.joined() : flag.help
    let names = [flag.name, flag.shorthand].compactMap { $0 }.map { ($0.count == 1 ? "-" : "--") + $0 + value }
      .joined(separator: ", ")
    guard !flag.isSwitch, !flag.defaultText.isEmpty else { return (names, help) }
    let isText = if case .text = flag.kind { true } else { false }
    return (names, "\(help) (default: \(isText ? goQuoted(flag.defaultText) : flag.defaultText))")
  }

  private static func rows(_ rows: [(String, String)]) -> String {
    let width = rows.map(\.0.count).max() ?? 0
    return rows.map { left, right in
      "   \(left.padded(to: width + 2))\(right)\n"
    }.joined()
  }
}
