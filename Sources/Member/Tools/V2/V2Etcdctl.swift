import Base
import Config

private typealias V2FlagParser = FlagParser<FlagValues>

/// `etcdctl` in v2 mode (`ETCDCTL_API=2`), which uses the HTTP API of etcd 2.
///
/// Commands, flags, output and exit codes are those of etcd 3.4: etcdctl/ctlv2. The help pages have the layout of its
/// parser, urfave/cli.
enum V2Etcdctl {
  static func run(_ words: [Argument]) -> Int32 {
    let code = execute(words)
    Output.flush()
    return code
  }

  private static func execute(_ words: [Argument]) -> Int32 {
    var global = FlagValues(V2CommandTable.globalFlags)
    var rest: ArraySlice<Argument>
    do throws(V2FlagParser.Stop) {
      var parser = V2FlagParser(V2CommandTable.globalFlags, .go)
      rest = try parser.parse(words, into: &global)[...]
    } catch {
      return misused("Incorrect Usage. ", error, V2Help.program())
    }
    if global.bool("help") { return show(V2Help.program()) }
    if global.bool("version") { return show("etcdctl version: \(etcdVersion)\nAPI version: 2\n") }
    guard let name = rest.popFirst() else { return show(V2Help.program()) }
    return execute(name, rest, in: V2CommandTable.all, path: ["etcdctl"], global, V2Help.program)
  }

  private static func execute(
    _ name: Argument, _ words: ArraySlice<Argument>, in commands: [V2Command], path: [String],
    _ global: FlagValues, _ page: () -> String
  ) -> Int32 {
    if name.text == "help" || name.text == "h" { return help(words.first, in: commands, path, page) }
    guard let command = commands.first(where: { $0.name == name.text }) else { return unknown(name.text) }
    let path = path + [command.name]
    var flags = FlagValues(command.allFlags)
    var rest: ArraySlice<Argument>
    do throws(V2FlagParser.Stop) {
      var parser = V2FlagParser(command.allFlags, .go)
      let words = command.subcommands.isEmpty ? command.reordered(words) : Array(words)
      rest = try parser.parse(words, into: &flags)[...]
    } catch {
      return misused("Incorrect Usage: ", error, V2Help.page(of: command, path))
    }
    if flags.bool("help") { return show(V2Help.page(of: command, path)) }
    if !command.subcommands.isEmpty {
      guard let next = rest.popFirst() else { return show(V2Help.page(of: command, path)) }
      return execute(next, rest, in: command.subcommands, path: path, global) { V2Help.page(of: command, path) }
    }
    do throws(V2Failure) {
      try command.run(V2Invocation(global: global, flags: flags, arguments: Array(rest)))
      return 0
    } catch {
      Output.error(error.text)
      return error.code.rawValue
    }
  }

  private static func help(
    _ topic: Argument?, in commands: [V2Command], _ path: [String], _ page: () -> String
  ) -> Int32 {
    guard let topic else { return show(page()) }
    guard let command = commands.first(where: { $0.name == topic.text }) else { return unknown(topic.text) }
    return show(V2Help.page(of: command, path + [command.name], isTopic: true))
  }

  private static func show(_ page: String) -> Int32 {
    Output.write(page)
    return 0
  }

  private static func unknown(_ topic: String) -> Int32 {
    Output.errorLine("No help topic for '\(topic)'")
    return 3
  }

  private static func misused(_ start: String, _ stop: V2FlagParser.Stop, _ page: String) -> Int32 {
    guard case .malformed(let reason) = stop else { return show(page) }
    Output.line("\(start)\(reason)\n")
    Output.write(page)
    Output.errorLine(reason)
    return 1
  }
}
