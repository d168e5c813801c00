@testable import EtcdConfig

/// The text of `docs/flags.md`, made from the table of flags.
enum ReferencePage {
  static let text: String = {
    var out = """
      # Flags

      This page lists the flags of `etcd`, [`etcd proxy`](#etcd-proxy), `etcd gateway` and `etcd grpc-proxy`. It is generated from the flag tables
      in `Sources/Common/Config`; run `ETCD_REWRITE_GOLDENS=1 make unit ONLY=ShippedFile` to update it.

      Each member flag has an environment variable, and most have a key in the configuration file. Setting both a
      flag and its variable is an error. With `--config-file`, a member or HTTP proxy ignores other flags and variables,
      and logs a warning for each. A proxy refuses to start if that would drop readonly mode.
      `--check-config` prints the effective settings and their sources.

      "Since" gives the Go etcd release that introduced a flag.

      """
    for group in MemberFlag.Group.allCases {
      let flags = MemberFlag.all.filter { $0.group == group }
      out += "\n## \(group.rawValue)\n\n"
      if group == .ignored {
        out += flags.map { "`--\($0.name)`" }.joined(separator: ", ") + "\n"
        continue
      }
      out +=
        "| Flag | Environment variable | Configuration key | Default | Description |\n|---|---|---|---|---|\n"
      out += flags.map(row).joined()
    }
    out += "\n## `etcd proxy`\n\n\(ProxyFlag.sourcesText)\n"
    for (title, flags) in ProxyFlag.groups { out += "\n### \(title)\n\n" + table(flags) }
    return out + ProxyCommand.gateway.page + ProxyCommand.grpcProxy.page
  }()

  static func table<Target>(_ flags: [Flag<Target>]) -> String {
    "| Flag | Default | Description |\n|---|---|---|\n"
      + flags.map {
        "| `--\($0.name)` | \($0.defaultText.isEmpty ? "" : "`\($0.defaultText)`") | \($0.help) |\n"
      }.joined()
  }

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
    let described = Set(ProxyFlag.groups.flatMap { ReferencePage.table($0.1).split(separator: "\n") })
    let isShared = { (flag: ProxyFlag.Row) in
      ReferencePage.table([flag]).split(separator: "\n").allSatisfy(described.contains)
    }
    return
      "\n## `etcd \(name) start`\n\n\(purpose) This command does not read environment variables.\n\n"
      + ReferencePage.table(flags.filter { !isShared($0) })
      + "\nThese flags are the same as in [`etcd proxy`](#etcd-proxy): "
      + flags.filter(isShared).map { "`--\($0.name)`" }.joined(separator: ", ") + ".\n"
  }
}
