import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdV3Support
import EtcdWire
import Glibc

// follow: keeps a file equal to a key or a prefix. Go etcd has no such command.

extension Command {
  package static let follow: Command = Command(
    use: "follow [options] <key> <file> [-- command arg1 arg2 ...]",
    short: "Keeps a file equal to the value of a key",
    long: """
      Writes the value to the file, and replaces the file atomically after each change. An existing file keeps its
      permissions and labels, and is not rewritten if its content is right. It stays as it is during an outage, and
      if the key is deleted. A stale answer of a mirror never replaces a newer file.

      The command runs after each change of the file, never twice at once, and is retried until it succeeds.
      """,
    flags: [
      .bool("prefix", "write all keys with this prefix as JSON, in the format of a proxy's /kv/"),
      .text("line", "with --prefix, write this line for each key instead, with {key} and {value} replaced"),
      .text(
        "check", "shell command that must succeed with the new file, or else the last good file is put back"),
      .bool("once", "update the file, run the command if it has changed, and exit; fail if the key is missing"),
    ], isOurs: true
  ) { invocation throws(Failure) in try Follower(invocation).run() }
}

/// Every version of the file comes from a fresh read, and the watch only says when to read again. A failover, a compaction and a restore
/// therefore all take the same path.
private final class Follower {
  private let session: AgentSession
  private let keys: FollowedKeys
  private let publisher: Publisher
  private let lock: FollowLock
  private let isOnce: Bool
  private let interruption: Interruption
  private var watch: RPC?
  /// The endpoint and the header of the last read.
  private var source: (endpoint: String?, header: ResponseHeader) = (nil, ResponseHeader())
  private var isOutdated: Bool = true
  /// The watch has reported a change since the last read began.
  private var hasEvents: Bool = false
  private lazy var timer: Timer = Timer(session.loop) { [unowned self] in isOutdated = true }
  /// Limits the rate of reads in a burst.
  private var readPause: Timer?
  /// After failed reads and watches.
  private var backoff: Backoff = Backoff(from: Limits.Agent.retryPause, upTo: Limits.Agent.longestReadPause)

  init(_ invocation: Invocation) throws(Failure) {
    Daemon.prepare(invocation.loop)
    let (key, path, words) = try invocation.argumentsAndCommand(
      "follow needs a key and a file, and then optionally -- and a command")
    let flags: FlagValues = invocation.flags
    guard flags.bool("prefix") || !key.bytes.isEmpty else { throw .badArguments("the key is empty") }
    guard !path.bytes.isEmpty, path.text.bytes == path.bytes else {
      throw .badArguments("the name of the file is empty or not UTF-8")
    }
    let line: Argument? = try invocation.onlyValue(of: "line")
    let check: Argument? = try invocation.onlyValue(of: "check")
    for (name, value) in [("line", line), ("check", check)] where value.map({ trimmed($0.text) }) == "" {
      throw .badArguments("--\(name) is empty")
    }
    guard flags.bool("prefix") || line == nil else { throw .badArguments("--line needs --prefix") }
    let template: LineTemplate? = line.map { LineTemplate($0.bytes) }
    guard template?.hasPlaceholder != false else { throw .badArguments("--line must contain {key} or {value}") }
    let file = FollowedFile(path: path.text)
    _ = try file.existing()
    isOnce = flags.bool("once")
    lock = FollowLock(file, on: invocation.loop)
    guard isOnce || !lock.isRefused else { throw lock.refusal }
    // This must not wait for the cluster, because the program may be unable to start until then.
    if !lock.isRefused, let line = try file.endAbandonedTrial() { Output.errorLine(line) }
    let subject: String = "the \(flags.bool("prefix") ? "prefix" : "key") \(goQuoted(key.bytes))"
    session = try AgentSession(
      invocation, subject: subject, timeout: flags.duration("command-timeout"), waitsForDNS: !isOnce)
    keys = FollowedKeys(key.bytes, isPrefix: flags.bool("prefix"), template: template, session)
    publisher = Publisher(
      keys, file, session, check: check.map { [session] in FileCheck($0, file, session) },
      command: words.isEmpty ? nil : ChangeCommand(words, file, session))
    interruption = Interruption(invocation.loop)
    session.isCutShort = { [interruption] in interruption.isRaised }
  }

  private var mayRead: Bool { (isOutdated || hasEvents) && readPause == nil && !publisher.isBusy }
  /// A pending command must not run before the file is current, or with content that has not passed its check.
  private var mayRunCommand: Bool {
    session.isReady && publisher.command?.hasWork == true && !publisher.file.isOnTrial
  }

  func run() throws(Failure) {
    defer { lock.release() }
    guard !lock.isRefused else { return try awaitOtherFollower() }
    defer { publisher.command?.stop() }
    guard !isOnce else { return try runOnce() }
    while !interruption.isRaised {
      if mayRead {
        isOutdated = false
        let isChange: Bool = exchange(&hasEvents, with: false)
        try refresh()
        if isChange {
          readPause = Timer(session.loop, after: Limits.Agent.shortestReadPause) { [unowned self] in
            readPause = nil
          }
        }
      }
      if mayRunCommand { publisher.command?.step() }
      session.loop.turn { mayRead || mayRunCommand || interruption.isRaised }
    }
  }

  private var missingKey: Failure { Failure(.error, "the key \(keys.name) does not exist") }

  private func readOnce() throws(Failure) -> RangeResponse {
    do throws(RPCFailure) { return try keys.read() } catch { throw Failure(.error, session.explain(error)) }
  }

  /// `--once` beside a running `follow`, as in a service's `ExecStartPre`. It writes nothing, and succeeds if the file is current.
  private func awaitOtherFollower() throws(Failure) {
    let file: FollowedFile = publisher.file
    let start: Instant = session.loop.clock
    while true {
      guard let content = keys.content(of: keys.entries(of: try readOnce())) else { throw missingKey }
      if try file.has(content), !file.isOnTrial { break }
      let patience: TimeSpan = file.isOnTrial ? Limits.Agent.commandTime : Limits.Agent.lockTime
      guard session.loop.clock < start + patience else { throw lock.refusal }
      session.loop.pause(Limits.Agent.retryPause, unless: session.isCutShort)
    }
    try publisher.check?.verify()
    Output.errorLine("\(file.path) is current, and another follow keeps it so")
  }

  private func runOnce() throws(Failure) {
    while true {
      let reply: RangeResponse = try readOnce()
      switch try publisher.publish(reply, hasNews: { true }) {
      case .missing: throw missingKey
      case .rejected(let failure): throw failure
      case .held where reply.header?.staleSeconds ?? 0 == 0:
        session.loop.pause(Limits.Agent.retryPause, unless: session.isCutShort)
      case .current:
        try publisher.check?.verify()
        fallthrough
      case .held, .older, .written:
        try publisher.command?.runOnce(until: session.isCutShort)
        return
      }
    }
  }

  private func refresh() throws(Failure) {
    let reply: RangeResponse
    do throws(RPCFailure) { reply = try keys.read() } catch {
      if error.isLasting, !session.isReady { throw Failure(.error, session.explain(error)) }
      session.report(error)
      publisher.hold.noteOutage()
      return readAgainLater()
    }
    let header: ResponseHeader = reply.header ?? ResponseHeader()
    if header.staleSeconds == 0 {
      session.reportContact()
    } else {
      session.report("cluster", "the cluster is unavailable, and a mirror serves its last state")
    }
    // A watch of a cluster that has since been restored would wait for a distant revision.
    let isRestored: Bool =
      header.revision < source.header.revision || header.clusterID != source.header.clusterID
    if isRestored || session.endpoint != source.endpoint { watch.take()?.cancel() }
    source = (session.endpoint, header)
    if header.staleSeconds > 0 {
      readAgainLater()
    } else {
      timer.once(after: Limits.Agent.rereadInterval)
      if watch == nil { openWatch() }
    }
    do throws(Failure) {
      report(try publisher.publish(reply, hasNews: { hasEvents }))
      if try publisher.file.existing() != nil { session.reportReady() }
    } catch {
      guard session.isReady else { throw error }
      session.report("file", error.text)
      timer.once(after: Limits.Agent.longestReadPause)
    }
  }

  private func report(_ outcome: Publisher.Outcome) {
    switch outcome {
    case .missing:
      session.report("file", "the key \(keys.name) does not exist, so \(publisher.file.path) stays as it is")
    case .rejected(let failure): session.report("file", failure.text)
    case .held(let end):
      let remaining: TimeSpan = max(Limits.Agent.retryPause, end - session.loop.clock)
      if watch != nil { timer.once(after: remaining) }
    case .older, .current, .written: break
    }
  }

  private func readAgainLater() {
    watch.take()?.cancel()
    timer.once(after: backoff.next())
  }

  private func openWatch() {
    watch = session.client.open(
      EtcdRPC.watch, RPCOptions(requiresLeader: true),
      onMessage: { [weak self] in self?.received(try? WatchResponse(decoding: $0)) },
      onEnd: { [weak self] _ in self?.readAgainLater() })
    let create = WatchCreateRequest(
      key: keys.start, rangeEnd: keys.end, startRevision: source.header.revision + 1)
    watch?.send(WatchRequest(requestUnion: .createRequest(create)))
  }

  private func received(_ reply: WatchResponse?) {
    guard let reply, !reply.canceled else { return readAgainLater() }
    backoff.reset()
    if !reply.events.isEmpty { hasEvents = true }
    if reply.events.contains(where: { $0.type == .delete }) { publisher.hold.sawDeletion = true }
  }
}
