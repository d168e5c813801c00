import EtcdBase
import EtcdConfig

/// The help page of a command. As etcd 3.4: etcdctl/ctlv3/help.go.
enum Help {
  static func page(for path: CommandPath) -> String {
    let command = path.command
    let isRoot = path.parents.isEmpty
    let name = isRoot ? command.name : path.commands.dropFirst().map(\.name).joined(separator: " ")
    var text = "NAME:\n\t\(name) - \(command.short)\n\nUSAGE:\n\t\(useLine(path))\n"
    if isRoot { text += "\nVERSION:\n\t\(etcdVersion)\n" }
    if !command.commands.isEmpty {
      text += "\nAPI VERSION:\n\t\(etcdAPIVersion)\n\n\nCOMMANDS:\n"
      for (name, short) in runnable(below: command, "") { text += "\t\(name)\t\(short)\n" }
    }
    if !command.long.isEmpty {
      text += "\nDESCRIPTION:\n\t" + command.long.replacing("\n", with: "\n\t") + "\n"
    }
    text += "\nOPTIONS:\n" + lines(path.localFlags)
    if !isRoot { text += "\nGLOBAL OPTIONS:\n" + lines(path.inheritedFlags) }
    return TabWriter.format(text + "\n")
  }

  private static func useLine(_ path: CommandPath) -> String {
    let line = (path.parents.map(\.name) + [path.command.use]).joined(separator: " ")
    return line.contains("[flags]") ? line : line + " [flags]"
  }

  private static func runnable(below command: Command, _ prefix: String) -> [(String, String)] {
    command.shownCommands.flatMap { child in
      (child.run == nil ? [] : [(prefix + child.name, child.short)])
        + runnable(below: child, prefix + child.name + " ")
    }
  }

  private static func lines(_ flags: [CommandFlag]) -> String {
    flags.sorted { $0.name < $1.name }.map { flag in
      let shorthand = flag.shorthand.map { "  -\($0), --" } ?? "      --"
      return "\(shorthand)\(flag.name)\(value(flag))\t\(flag.help)\n"
    }.joined()
  }

  private static func value(_ flag: CommandFlag) -> String {
    switch flag.kind {
    case .text: "=" + goQuoted(flag.defaultText)
    case .bool: "[=\(flag.defaultText)]"
    case .list: "=[\(flag.defaultText)]"
    default: "=\(flag.defaultText)"
    }
  }
}
