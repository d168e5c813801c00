import EtcdBase

/// Texts of `--help`, `--version` and `--check-config`, made from the table of flags.
enum Help {
  /// The first screen of `--help`.
  static let introduction: String = """
    etcd is a distributed, consistent key-value store for configuration and service discovery.

    Commands:
      etcd [flags]            Run a member of a cluster. Its flags follow below.
      etcd proxy [flags]      Run a proxy in front of a cluster. See `etcd proxy --help`.
      etcd discovery-token    Create a discovery URL for a new cluster.
      etcd reload PID         Make a member or proxy reload its configuration, and wait for the result.
      etcd can-stop PID       Ask a member whether its cluster keeps working without it.

    Examples:
      # One member, with its console at http://localhost:2379/
      etcd

      # A cluster of three: run this on each machine behind the DNS name
      etcd --join etcd.example.com --join-secret-file join.secret

      # A readonly proxy that keeps answering while the cluster is down
      etcd proxy --readonly --discovery-srv example.com --mirror all --stale 1h
      curl localhost:2379/kv/app/mode

    Go etcd's `etcd --proxy`, `etcd grpc-proxy start` and `etcd gateway start` work too.

    """

  /// Printed on standard error with the help, and alone after an error.
  static let usage = """
    Usage:

      etcd [flags]
        Start a member.

      etcd proxy [flags]
        Start a proxy. Add --help for examples.

      etcd discovery-token [--size 3] [--endpoints http://127.0.0.1:2379]
        Create a discovery token for a new cluster and print its URL.

      etcd --version
        Print the version.

      etcd -h | --help
        Print this help.

      etcd --config-file
        Read settings from a file. Other flags and environment variables are then ignored.

      etcd --check-config
        Print each setting and its source, and report problems that would prevent startup.

      etcd gateway start | etcd grpc-proxy start
        Start a TCP gateway or a gRPC proxy. Add --help to list the flags of either command.

    """

  /// Tools parse the first line. As etcd 3.4: etcdmain/config.go; the lines about Go hold the nearest equivalents.
  static let version = """
    etcd Version: \(etcdVersion)
    Git SHA: Not provided
    Go Version: none (written in Swift)
    Go OS/Arch: linux/\(architecture)
    etcd-swift Version: \(projectVersion)

    """

  static var architecture: String {
    #if arch(x86_64)
      "amd64"
    #elseif arch(arm64)
      "arm64"
    #else
      "unknown"
    #endif
  }

  /// Every flag with its default and help text, by group.
  static let flags: String = {
    var out = ""
    for group in MemberFlag.Group.allCases {
      let flags = MemberFlag.all.filter { $0.group == group }
      out += "\n\(group.rawValue):\n"
      if group == .ignored {
        out += flags.map { "  --\($0.name)\n" }.joined()
        continue
      }
      for flag in flags {
        out += entry(flag.name, shownDefault(flag), flag.help)
        if let note = flag.supportNote { out += "    \(note)\n" }
      }
    }
    return out + "\n"
  }()

  static func entry(_ name: String, _ defaultText: String, _ help: String) -> String {
    "  --\(name) '\(defaultText)'\n" + wrapped(help, width: 96).map { "    \($0)\n" }.joined()
  }

  static func shownDefault(_ flag: MemberFlag) -> String {
    flag.name == "data-dir" ? "${name}.etcd" : flag.defaultText
  }

  /// Every setting in the order of the table: `name = value  # origin`.
  static func page(of settings: Settings) -> String {
    var out = ""
    for flag in MemberFlag.all
    where flag.group != .ignored && !["version", "check-config", "print-config"].contains(flag.name) {
      if case .alias = flag.support { continue }
      out += setting(flag.name, flag.flag.text(of: settings), settings.origin(of: flag.name))
    }
    return out
  }

  static func setting(_ name: String, _ value: String, _ origin: SettingOrigin) -> String {
    "\(name) = \(goQuoted(value))  # \(origin.text)\n"
  }

  /// Lines of at most `width` characters, broken at blanks.
  static func wrapped(_ text: String, width: Int) -> [String] {
    var lines: [String] = []
    var line = ""
    for word in text.split(separator: " ") {
      if !line.isEmpty, line.count + 1 + word.count > width {
        lines.append(line)
        line = ""
      }
      line += (line.isEmpty ? "" : " ") + word
    }
    return line.isEmpty ? lines : lines + [line]
  }
}
