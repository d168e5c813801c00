import EtcdConfig

/// The manual page of a tool, made from its table of commands.
enum ManualPage {
  static func text(of root: Command) -> String {
    var page = Roff(name: root.name, purpose: root.short)
    page.section("SYNOPSIS")
    page.lines(["\(root.name) [global flags] command [flags] [arguments]"])
    page.section("GLOBAL FLAGS")
    add(root.persistentFlags, to: &page)
    page.section("COMMANDS")
    describe(CommandPath(root), in: &page)
    page.section("SEE ALSO")
    page.paragraph("etcd(1), etcdctl(1), etcdutl(1)")
    return page.text
  }

  private static func describe(_ path: CommandPath, in page: inout Roff) {
    for command in path.command.shownCommands {
      let child = path.appending(command)
      if command.run != nil {
        page.subsection((path.commands.dropFirst().map(\.name) + [command.use]).joined(separator: " "))
        page.paragraph(command.long.isEmpty ? command.short : command.long)
        add(command.flags + command.persistentFlags, to: &page)
      }
      describe(child, in: &page)
    }
  }

  private static func add(_ flags: [CommandFlag], to page: inout Roff) {
    for flag in flags.sorted(by: { $0.name < $1.name }) {
      let names = flag.shorthand.map { "-\($0), " } ?? ""
      page.entry("\(names)--\(flag.name)", flag.defaultText, flag.help)
    }
  }
}
