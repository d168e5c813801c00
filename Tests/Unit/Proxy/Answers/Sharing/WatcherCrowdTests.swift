import EtcdBase
import EtcdEvent
import EtcdInternalClient
import EtcdMirror
import EtcdMirroring
import EtcdWire
import Testing

@testable import EtcdPipeline
@testable import EtcdProxyServer
@testable import EtcdSharing

/// Many watchers of one key on one stream, at a sharing proxy and at a mirror.
@Suite(.ownThread) final class WatcherCrowdTests {
  private let size: Int = 300
  private let directory: TemporaryDirectory = TemporaryDirectory()
  private let setup: GRPCProxies = GRPCProxies()
  private let member: LeasingMember
  private var rpc: RPC?
  private var replies: [WatchResponse] = []
  private var sources: AnswerSources { setup.commands[0].pipeline.sources }

  init() throws {
    member = try LeasingMember(setup.loop, "http://10.0.0.1:2379")
    setup.serve(flush: member.flush, close: member.close)
  }

  private func wait(sourceLocation: SourceLocation = #_sourceLocation, until done: () -> Bool) throws {
    let isDone: Bool = run(setup.loop, until: done)
    try #require(isDone, sourceLocation: sourceLocation)
  }

  /// Creates the watchers after a first put, and returns the number of reads that this has cost the member.
  private func watch(isMirror: Bool) throws -> Int {
    let flags: [String] = isMirror ? ["--mirror", "all"] : ["--share"]
    let client: Client = try setup.start(
      ["--endpoints", "10.0.0.1:2379", "--data-dir", directory.path] + flags, as: ["proxy", "--threads=1"])
    let mirror: Mirror? = sources.mirrorHost?.mirror
    try wait { mirror?.isFollowing(now: setup.loop.now) ?? true }
    member.put("k", "1")
    try wait { mirror == nil || mirror?.shownRevision == member.store.revision }
    _ = try call(client, EtcdRPC.rangeOnce, RangeRequest(key: "k".bytes))
    let before: Int = member.kvCalls
    rpc = client.open(
      EtcdRPC.watch, RPCOptions(),
      onMessage: { [weak self] in
        if let reply = try? WatchResponse(decoding: $0) { self?.replies.append(reply) }
      },
      onEnd: { _ in })
    let create = WatchCreateRequest(key: "k".bytes, startRevision: isMirror ? member.store.revision : 0)
    for _ in 0..<size { rpc?.send(WatchRequest(requestUnion: .createRequest(create))) }
    try wait { replies.count { $0.created } == size }
    return member.kvCalls - before
  }

  @Test(arguments: [false, true]) func `watchers that arrive together share their checks`(isMirror: Bool) throws
  {
    #expect(try watch(isMirror: isMirror) < size / 4)
  }

  @Test(arguments: [false, true]) func `every watcher gets every event once, and all leave`(isMirror: Bool)
    throws
  {
    _ = try watch(isMirror: isMirror)
    for value in ["2", "3", "4"] {
      member.put("k", value)
      setup.loop.turn(waits: false)
    }
    let expected: [Bytes] = (isMirror ? ["1", "2", "3", "4"] : ["2", "3", "4"]).map(\.bytes)
    try wait { replies.reduce(0) { $0 + $1.events.count } >= size * expected.count }
    let values = Dictionary(grouping: replies, by: \.watchID).values.map {
      $0.flatMap(\.events).map(\.kv?.value)
    }
    #expect(values == Array(repeating: expected, count: size))
    rpc?.cancel()
    try wait { sources.watches?.table.watcherCount == 0 }
  }
}
