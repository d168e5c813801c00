@testable import Config

/// The text of `docs/flags.md`, made from the table of flags.
enum ReferencePage {
  static let text: String = {
    var out = """
      # Flags

      Made from the table in `Sources/Common/Config`; a test keeps this page equal to it. Each flag has a
      variable, and most have a key in the file that `--config-file` names. What is given twice, as flag and
      as variable, is refused. With a file, flags and variables are ignored, and each is named in a warning.
      `--check-config` shows what everything comes to and where it came from.

      """
    for group in MemberFlag.Group.allCases {
      let flags = MemberFlag.all.filter { $0.group == group }
      out += "\n## \(group.rawValue)\n\n"
      if group == .ignored {
        out += flags.map { "`--\($0.name)`" }.joined(separator: ", ") + "\n"
        continue
      }
      out += "| Flag | Variable | Key in the file | Default | |\n|---|---|---|---|---|\n"
      out += flags.map(row).joined()
    }
    return out + GatewaySettings.command.page + GRPCProxySettings.command.page
  }()

  private static func row(_ flag: MemberFlag) -> String {
    let key =
      switch flag.file {
      case .none: "–"
      case .top, .proxy: "`\(flag.name)`"
      case .client(let inner): "`client-transport-security.\(inner)`"
      case .peer(let inner): "`peer-transport-security.\(inner)`"
      }
    let standard = Help.shownDefault(flag)
    let text = [flag.help, flag.supportNote ?? ""].filter { !$0.isEmpty }.joined(separator: " ")
    return
      "| `--\(flag.name)` | `\(flag.variable)` | \(key) | \(standard.isEmpty ? "" : "`\(standard)`") | \(text) |\n"
  }
}

extension ProxyCommand {
  /// The command's section of `docs/flags.md`.
  var page: String {
    var out = "\n## `etcd \(name) start`\n\n\(purpose) Reads no variables and no file.\n\n"
    out += "| Flag | Default | |\n|---|---|---|\n"
    for flag in flags {
      out +=
        "| `--\(flag.name)` | \(flag.defaultText.isEmpty ? "" : "`\(flag.defaultText)`") | \(flag.help) |\n"
    }
    return out
  }
}
