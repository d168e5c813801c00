import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent

private typealias V2FlagParser = FlagParser<FlagValues>

/// `etcdctl` in v2 mode (`ETCDCTL_API=2`), which uses the HTTP API of etcd 2.
///
/// Commands, flags, output and exit codes are those of etcd 3.4: etcdctl/ctlv2. The help pages have the layout of its
/// parser, urfave/cli.
package struct V2Etcdctl {
  private let loop: EventLoop
  private let global: FlagValues

  /// Runs a command line. Returns the exit code.
  package static func run(_ words: [Argument], on loop: EventLoop = EventLoop()) -> Int32 {
    defer { Output.flush() }
    var global = FlagValues(V2CommandTable.globalFlags)
    var rest: ArraySlice<Argument>
    var parser: V2FlagParser = V2FlagParser(V2CommandTable.globalFlags, .go)
    do throws(V2FlagParser.Stop) {
      rest = try parser.parse(words, into: &global)[...]
    } catch {
      return misused("Incorrect Usage. ", error, parser.suggestion, V2Help.program())
    }
    if global.bool("help") { return show(V2Help.program()) }
    if global.bool("version") { return show("etcdctl version: \(etcdVersion)\nAPI version: 2\n") }
    guard let name = rest.popFirst() else { return show(V2Help.program()) }
    let program: V2Etcdctl = V2Etcdctl(loop: loop, global: global)
    return program.execute(name, rest, in: V2CommandTable.all, path: ["etcdctl"], V2Help.program)
  }

  private func execute(
    _ name: Argument, _ words: ArraySlice<Argument>, in commands: [V2Command], path: [String],
    _ page: () -> String
  ) -> Int32 {
    let isHelp: Bool = name.text == "help" || name.text == "h"
    guard let wanted = isHelp ? words.first?.text : name.text else { return show(page()) }
    guard let command = commands.first(where: { $0.name == wanted }) else {
      Output.errorLine("No help topic for '\(wanted)'")
      return 3
    }
    let path = path + [command.name]
    if isHelp { return show(V2Help.page(of: command, path, isTopic: true)) }
    var flags = FlagValues(command.allFlags)
    var rest: ArraySlice<Argument>
    var parser: V2FlagParser = V2FlagParser(command.allFlags, .go)
    do throws(V2FlagParser.Stop) {
      let words = command.subcommands.isEmpty ? command.reordered(words) : Array(words)
      rest = try parser.parse(words, into: &flags)[...]
    } catch {
      return misused("Incorrect Usage: ", error, parser.suggestion, V2Help.page(of: command, path))
    }
    if flags.bool("help") { return show(V2Help.page(of: command, path)) }
    if !command.subcommands.isEmpty {
      guard let next = rest.popFirst() else { return show(V2Help.page(of: command, path)) }
      return execute(next, rest, in: command.subcommands, path: path) { V2Help.page(of: command, path) }
    }
    do throws(V2Failure) {
      try command.run(V2Invocation(global: global, flags: flags, arguments: Array(rest), loop: loop))
      return 0
    } catch {
      Output.error(error.text)
      return error.code.rawValue
    }
  }
}

private func show(_ page: String) -> Int32 {
  Output.write(page)
  return 0
}

private func misused(_ start: String, _ stop: V2FlagParser.Stop, _ suggestion: String, _ page: String) -> Int32
{
  guard case .malformed(let reason) = stop else { return show(page) }
  Output.line("\(start)\(reason)\n")
  Output.write(page)
  Output.errorLine(reason + suggestion)
  return 1
}
