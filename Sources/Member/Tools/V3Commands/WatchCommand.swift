import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdPlatform
import EtcdV3Support
import EtcdWire
import Glibc

// watch. As etcd 3.4: etcdctl/ctlv3/command/watch_command.go.

extension Command {
  static let watch: Command = Command(
    use: "watch [options] [key or prefix] [range_end] [--] [exec-command arg1 arg2 ...]",
    short: "Watches events stream on keys or prefixes",
    flags: [
      .bool("interactive", "Interactive mode", shorthand: "i"),
      .bool("prefix", "Watch on a prefix if prefix is set"),
      .integer("rev", "Revision to start watching"),
      .bool("prev-kv", "get the previous key-value pair before the event happens"),
      .bool("progress-notify", "request periodic progress notifications while there are no events"),
    ]
  ) { invocation throws(Failure) in
    let key = ProcessEnvironment["ETCDCTL_WATCH_KEY"].map { Argument($0) }
    let end = ProcessEnvironment["ETCDCTL_WATCH_RANGE_END"].map { Argument($0) }
    if key == nil, let end {
      throw .badArguments(
        "ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END=\(goQuoted(end.text))")
    }
    let given = [key, end].compactMap { $0 }
    if invocation.flags.bool("interactive") {
      try Watcher(invocation).runInteractive(given)
    } else {
      let words = try WatchWords(line: invocation.words, arguments: invocation.arguments, environment: given)
      try Watcher(invocation).watch(words, invocation.flags)
    }
  }
}

/// The arguments of `watch`: the range to watch, and the command to run for each event.
struct WatchWords: Equatable {
  var range: [Argument] = []
  var command: [Argument] = []

  /// - Parameters:
  ///   - line: all words, from the program's name on.
  ///   - arguments: the words that are not flags.
  ///   - environment: the key and the end of the range from variables. Throws if `arguments` name a key too.
  init(line: [Argument], arguments: [Argument], environment: [Argument]) throws(Failure) {
    let name = line.firstIndex { $0.text == "watch" }.map { $0 + 1 } ?? 0
    let rest = line[name...]
    if let mark = rest.firstIndex(of: "--") {
      command = Array(rest[(mark + 1)...])
      if command.isEmpty {
        throw .badArguments("bad number of arguments (found separator --, but no commands)")
      }
    } else if rest.isEmpty, environment.isEmpty {
      throw .badArguments("bad number of arguments")
    }
    range = Array(arguments.dropLast(command.count))
    if !environment.isEmpty {
      if !range.isEmpty {
        throw .badArguments("bad number of arguments (found conflicting environment key)")
      }
      range = environment
    }
  }

  func request(_ flags: FlagValues) throws(Failure) -> WatchCreateRequest {
    guard let key = range.first?.bytes else { throw .badArguments("bad number of arguments") }
    var request = WatchCreateRequest(
      key: key, startRevision: flags.integer("rev"), prevKv: flags.bool("prev-kv"))
    request.progressNotify = flags.bool("progress-notify")
    if range.count == 2 { request.rangeEnd = range[1].bytes }
    if flags.bool("prefix") {
      if range.count == 2 { throw .badArguments("`range_end` and `--prefix` are mutually exclusive") }
      (request.key, request.rangeEnd) = RangeEnd.range(ofPrefix: key)
    }
    return request
  }
}

/// Prints the events of one watch, or of many in interactive mode.
private final class Watcher {
  private let invocation: Invocation
  private let printer: Printer
  private let client: Client
  private var commands: [Int: [Argument]] = [:]
  /// The client's loop rests while a command runs, so that events wait at the server instead of piling up here.
  private lazy var commandLoop: EventLoop = EventLoop()
  private var updates: [(Int, WatchStream.Update)] = []
  private lazy var stream: WatchStream = WatchStream(client) { [unowned self] in updates.append(($0, $1)) }

  init(_ invocation: Invocation) throws(Failure) {
    self.invocation = invocation
    printer = try invocation.printer()
    invocation.isLongLived = true
    client = try invocation.client()
  }

  func watch(_ words: WatchWords, _ flags: FlagValues) throws(Failure) {
    let number = stream.watch(try words.request(flags))
    commands[number] = words.command
    while try !show() { invocation.loop.turn(waits: true) }
    throw Failure(.interrupted, "watch is canceled by the server")
  }

  /// Prints the updates that have arrived. Returns true if a watch has ended.
  private func show() throws(Failure) -> Bool {
    var isOver = false
    while !updates.isEmpty {
      let (number, item) = updates.removeFirst()
      switch item {
      case .reply(let reply): try show(reply, commands[number] ?? [])
      case .ended(let reason):
        isOver = true
        if let reason { try showEnd(reason, WatchResponse(canceled: true)) }
      }
    }
    Output.flush()
    return isOver
  }

  private func showEnd(_ reason: String, _ reply: WatchResponse) throws(Failure) {
    Output.errorLine("watch was canceled (\(reason))")
    try printer.watch(reply)
  }

  private func show(_ reply: WatchResponse, _ command: [Argument]) throws(Failure) {
    if reply.canceled { return try showEnd(RPCStatus.compacted.message, reply) }
    if reply.events.isEmpty { Output.line("progress notify: \(reply.header?.revision ?? 0)") }
    try printer.watch(reply)
    guard !command.isEmpty else { return }
    for event in reply.events {
      let kv = event.kv ?? KeyValue()
      let variables: [String: String] = [
        "ETCD_WATCH_REVISION": "\(reply.header?.revision ?? 0)",
        "ETCD_WATCH_EVENT_TYPE": goQuoted(event.typeName),
        "ETCD_WATCH_KEY": goQuoted(kv.key), "ETCD_WATCH_VALUE": goQuoted(kv.value),
      ]
      do throws(Failure) { try run(command, variables.mapValues { $0.bytes }) } catch {
        Output.errorLine("command \(goQuoted(command.map(\.text))) error (\(error.text))")
        throw .reported
      }
    }
  }

  /// A signal that would end this process goes to the command, and takes effect once the command and its descendants are gone.
  private func run(_ command: [Argument], _ variables: [String: Bytes?]) throws(Failure) {
    Supervisor.actAsInit(on: commandLoop)
    var child: Supervisor?
    var stopSignal: Int32?
    var watches: [SignalWatch] = [SIGHUP, SIGINT, SIGQUIT, SIGTERM].filter { !SignalWatch.isIgnored($0) }.map {
      signal in
      SignalWatch(commandLoop, signal) {
        stopSignal = signal
        child?.forward(signal)
      }
    }
    defer {
      commandLoop.turn(waits: false)
      if stopSignal != nil { child?.stop(by: commandLoop.clock + Limits.Etcdctl.lockStopTime) }
      watches.removeAll()
      if let stopSignal {
        raise(stopSignal)
        // PID 1 is immune to its own signals.
        exit(128 + stopSignal)
      }
      Supervisor.actAsInit(on: invocation.loop)
    }
    child = try Supervisor(
      command: command, .foreground, input: .shared(STDIN_FILENO), variables: variables, on: commandLoop)
    _ = child?.wait()
    try child?.result?.get()
  }

  // MARK: Interactive mode

  /// Reads commands from standard input: `watch …` starts another watch, `progress` requests a progress notification.
  func runInteractive(_ environment: [Argument]) throws(Failure) {
    let lines = LineReader(invocation.loop)
    while true {
      for line in lines.drain() {
        guard let line else {
          throw Failure(.invalidInput, "Error reading watch request line: EOF")
        }
        try execute(line, environment)
      }
      _ = try show()
      invocation.loop.turn(waits: true)
    }
  }

  private func execute(_ line: String, _ environment: [Argument]) throws(Failure) {
    let words = try Words.split(line)
    switch words.first?.text {
    case nil: Output.errorLine("Invalid command: \(line) (watch and progress supported)")
    case "watch" where words.count < 2 && environment.isEmpty:
      Output.errorLine("Invalid command \(line) (command type or key is not provided)")
    case "watch":
      var flags = FlagValues(Command.watch.flags)
      let arguments = try readFlags(Array(words.dropFirst()), &flags)
      let parsed = try WatchWords(line: words, arguments: arguments, environment: environment)
      if parsed.range.isEmpty, parsed.command.isEmpty { throw .badArguments("bad number of arguments") }
      do throws(Failure) {
        let number = stream.watch(try parsed.request(flags))
        commands[number] = parsed.command
      } catch { Output.errorLine("Invalid command \(line) (\(error.text))") }
    case "progress": stream.requestProgress()
    default: Output.errorLine("Invalid command \(line) (only support watch)")
    }
  }

  private func readFlags(_ words: [Argument], _ flags: inout FlagValues) throws(Failure) -> [Argument] {
    var parser = FlagParser(Command.watch.flags, .pflag)
    do throws(FlagParser<FlagValues>.Stop) { return try parser.parse(words, into: &flags) } catch {
      guard case .malformed(let text) = error else { throw .badArguments("pflag: help requested") }
      throw .badArguments(text)
    }
  }
}

/// Reads lines from standard input on its own thread. Nil means the end of the input. As in etcd, the command ends there, so a
/// last line without its end has no effect.
private final class LineReader {
  private let lines: Inbox<String?> = Inbox()
  private let watch: WakeWatch
  private let thread: Thread

  init(_ loop: EventLoop) {
    watch = lines.wake.watch(on: loop) {}
    thread = Thread(name: "lines") { [lines] in
      while case .line(let line) = Terminal.line() { lines.post(line) }
      lines.post(nil)
    }
  }

  func drain() -> [String?] { lines.takeAll() }
}
