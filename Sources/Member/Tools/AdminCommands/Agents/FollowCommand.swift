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
      mode and owner, and is not rewritten if its content is right. It stays as it is during an outage, and if the
      key is deleted.

      The command runs after each change of the file, never twice at once, and is retried until it succeeds.
      """,
    flags: [
      .bool("prefix", "write all keys with this prefix as JSON, in the format of a proxy's /kv/"),
      .bool("once", "update the file, run the command if it has changed, and exit; fail if the key is missing"),
    ], isOurs: true
  ) { invocation throws(Failure) in try Follower(invocation).run(once: invocation.flags.bool("once")) }
}

/// Every version of the file comes from a fresh read, and the watch only says when to read again. A failover, a compaction and a restore
/// therefore all take the same path.
private final class Follower {
  private let session: AgentSession
  private let file: FollowedFile
  private let command: ChangeCommand?
  private let keys: (start: Bytes, end: Bytes)
  private let name: String
  private let interruption: Interruption
  private var watch: RPC?
  private var isOutdated: Bool = true
  private lazy var timer: Timer = Timer(session.loop) { [unowned self] in isOutdated = true }
  /// After failed reads and watches.
  private var backoff: Backoff = Backoff(from: Limits.Agent.retryPause, upTo: Limits.Agent.longestReadPause)
  /// The revision of the last read.
  private var revision: Int64 = 0

  init(_ invocation: Invocation) throws(Failure) {
    Daemon.prepare(invocation.loop)
    let (key, path, words) = try invocation.argumentsAndCommand(
      "follow needs a key and a file, and then optionally -- and a command")
    let isPrefix: Bool = invocation.flags.bool("prefix")
    guard isPrefix || !key.bytes.isEmpty else { throw .badArguments("the key is empty") }
    guard !path.bytes.isEmpty, path.text.bytes == path.bytes else {
      throw .badArguments("the name of the file is empty or not UTF-8")
    }
    keys = isPrefix ? RangeEnd.range(ofPrefix: key.bytes) : (key.bytes, [])
    name = goQuoted(key.bytes)
    file = FollowedFile(path: path.text)
    _ = try file.existing()
    session = try AgentSession(invocation, timeout: invocation.flags.duration("command-timeout"))
    command = words.isEmpty ? nil : ChangeCommand(words, file, session)
    interruption = Interruption(invocation.loop)
    session.isCutShort = { [interruption] in interruption.isRaised }
  }

  func run(once: Bool) throws(Failure) {
    defer { command?.stop() }
    guard !once else { return try runOnce() }
    while !interruption.isRaised {
      if exchange(&isOutdated, with: false) { try refresh() }
      // A pending command must not run before the file is current.
      if session.isReady { command?.step() }
      session.loop.pause(Limits.Agent.shortestReadPause) { interruption.isRaised }
      session.loop.turn { isOutdated || interruption.isRaised || session.isReady && command?.hasWork == true }
    }
  }

  private func runOnce() throws(Failure) {
    let reply: RangeResponse
    do throws(RPCFailure) { reply = try read() } catch { throw Failure(.error, error.explained) }
    guard try save(reply) else { throw Failure(.error, "the key \(name) does not exist") }
    try command?.runOnce { interruption.isRaised }
  }

  private func refresh() throws(Failure) {
    let reply: RangeResponse
    do throws(RPCFailure) { reply = try read() } catch {
      if error.isLasting, !session.isReady { throw Failure(.error, error.explained) }
      session.report(error)
      return readAgainLater()
    }
    let header: ResponseHeader = reply.header ?? ResponseHeader()
    if header.staleSeconds == 0 {
      session.reportContact()
    } else {
      session.report("cluster", "the cluster is unavailable, and a mirror serves its last state")
      // Another endpoint may have served a later one.
      guard header.revision >= revision else { return readAgainLater() }
    }
    // A watch of a cluster that has since been restored would wait for a distant revision.
    if header.revision < exchange(&revision, with: header.revision) { watch.take()?.cancel() }
    do throws(Failure) {
      if try !save(reply) {
        session.report("file", "the key \(name) does not exist, so \(file.path) stays as it is")
      }
      if try file.existing() != nil { session.reportReady() }
    } catch {
      guard session.isReady else { throw error }
      session.report("file", error.text)
      return readAgainLater()
    }
    // Another endpoint may have the change that the watch has reported.
    guard header.staleSeconds == 0 else { return readAgainLater() }
    timer.once(after: Limits.Agent.rereadInterval)
    if watch == nil { openWatch() }
  }

  private func readAgainLater() {
    watch.take()?.cancel()
    timer.once(after: backoff.next())
  }

  /// All pages show one revision.
  private func read() throws(RPCFailure) -> RangeResponse {
    var request = RangeRequest(
      key: keys.start, rangeEnd: keys.end, limit: keys.end.isEmpty ? 0 : Limits.Agent.pageKeys)
    var whole: RangeResponse = try session.call(EtcdRPC.range, request)
    request.revision = whole.header?.revision ?? 0
    while whole.more, let last = whole.kvs.last {
      request.key = last.key + [0]
      let page: RangeResponse = try session.call(EtcdRPC.range, request)
      whole.kvs += page.kvs
      whole.more = page.more && !page.kvs.isEmpty
    }
    return whole
  }

  /// Returns false if the key does not exist. An empty prefix is an empty list.
  private func save(_ reply: RangeResponse) throws(Failure) -> Bool {
    guard let content = keys.end.isEmpty ? reply.kvs.first?.value : reply.kvs.listText() else { return false }
    let revision: Int64 = reply.header?.revision ?? 0
    if try file.update(content, needsCommand: command != nil) {
      session.report("file", state: "current", isNews: true, "wrote \(file.path) at revision \(revision)")
      command?.fileChanged()
    } else {
      session.report("file", state: "current", "\(file.path) is current")
    }
    return true
  }

  private func openWatch() {
    watch = session.client.open(
      EtcdRPC.watch, RPCOptions(requiresLeader: true),
      onMessage: { [weak self] in self?.received(try? WatchResponse(decoding: $0)) },
      onEnd: { [weak self] _ in self?.readAgainLater() })
    let create = WatchCreateRequest(key: keys.start, rangeEnd: keys.end, startRevision: revision + 1)
    watch?.send(WatchRequest(requestUnion: .createRequest(create)))
  }

  private func received(_ reply: WatchResponse?) {
    guard let reply, !reply.canceled else { return readAgainLater() }
    backoff.reset()
    if !reply.events.isEmpty { isOutdated = true }
  }
}
