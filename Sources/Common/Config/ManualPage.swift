/// The manual page `etcd(1)`, made from the tables of flags.
enum ManualPage {
  static let text: String = {
    var page = Roff(name: "etcd", purpose: "member, proxy and gateway of a distributed key-value store")
    page.section("SYNOPSIS")
    page.lines([
      "etcd [flags]", "etcd --config-file FILE", "etcd proxy [flags]", "etcd reload PID", "etcd can-stop PID",
      "etcd gateway start [flags]", "etcd grpc-proxy start [flags]",
      "etcd discovery-token [--size N] [--endpoints URL]",
    ])
    page.section("DESCRIPTION")
    page.paragraph(
      """
      Without flags, etcd starts a member that listens on localhost and keeps its data in default.etcd. Each flag of a member also has an \
      environment variable: ETCD_DATA_DIR for --data-dir. With --config-file, flags and variables are ignored. --check-config prints each \
      setting and its origin, and starts nothing.
      """)
    for group in MemberFlag.Group.allCases where group != .ignored {
      page.section("\(group.rawValue) flags".uppercased())
      for flag in MemberFlag.all where flag.group == group {
        page.entry(
          "--\(flag.name)", Help.shownDefault(flag),
          [flag.help, flag.supportNote ?? ""].filter { !$0.isEmpty }.joined(separator: " "))
      }
    }
    page.section("ETCD PROXY")
    page.paragraph(ProxyFlag.sourcesText)
    for flag in ProxyFlag.all { page.entry("--\(flag.name)", flag.defaultText, flag.help) }
    ProxyCommand.gateway.describe(in: &page)
    ProxyCommand.grpcProxy.describe(in: &page)
    page.section("SIGNALS")
    page.entry("SIGTERM, SIGINT", "", "Transfer leadership, finish in-flight requests, and exit.")
    page.entry("SIGHUP", "", "Reopen the log files and reload the configuration file.")
    page.entry(
      "SIGUSR2", "",
      "Check the configuration with the installed binary, then execute that binary with the same arguments, without refusing connections."
    )
    page.section("SEE ALSO")
    page.paragraph("etcdctl(1), etcdutl(1)")
    return page.text
  }()
}

extension ProxyCommand {
  /// Adds the command with its flags.
  func describe(in page: inout Roff) {
    page.section("etcd \(name) start".uppercased())
    page.paragraph(purpose + " This command does not read environment variables.")
    for flag in flags { page.entry("--\(flag.name)", flag.defaultText, flag.help) }
  }
}
