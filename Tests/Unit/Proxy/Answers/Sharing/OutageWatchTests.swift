import EtcdBase
import EtcdEvent
import EtcdInternalClient
import EtcdMirror
import EtcdMirroring
import EtcdSharing
import EtcdWire
import Testing

@testable import EtcdPipeline
@testable import EtcdProxyServer

/// A mirror in an outage. Its copy has puts of one key at three revisions, of which the last one is not permitted.
@Suite(.ownThread) final class OutageWatchTests {
  private let directory: TemporaryDirectory = TemporaryDirectory()
  private let setup: GRPCProxies = GRPCProxies()
  private let member: LeasingMember
  private let client: Client
  private let mirror: Mirror
  private var shown: Int64 = 0
  /// A watch that is older than the outage, and has received all three puts.
  private lazy var earlier: Stream = Stream(client, start: 0)

  private final class Stream {
    private(set) var replies: [WatchResponse] = []
    private(set) var failure: RPCFailure?
    private var rpc: RPC?
    var values: [String] { replies.flatMap(\.events).map { String(utf8: $0.kv?.value ?? []) } }

    init(_ client: Client, start: Int64) {
      rpc = client.open(
        EtcdRPC.watch, RPCOptions(),
        onMessage: { [weak self] in
          if let reply = try? WatchResponse(decoding: $0) { self?.replies.append(reply) }
        },
        onEnd: { [weak self] in self?.failure = $0 })
      send(.createRequest(WatchCreateRequest(key: "k".bytes, startRevision: start, prevKv: true)))
    }

    func send(_ request: WatchRequest.RequestUnion) { rpc?.send(WatchRequest(requestUnion: request)) }
  }

  init() throws {
    member = try LeasingMember(setup.loop, "http://10.0.0.1:2379")
    setup.serve(flush: member.flush, close: member.close)
    client = try setup.start(
      [
        "--endpoints", "10.0.0.1:2379", "--mirror", "all", "--stale", "always", "--data-dir", directory.path,
      ], as: ["proxy", "--threads=1"])
    mirror = try #require(setup.commands[0].pipeline.sources.mirrorHost?.mirror)
    try wait { mirror.isFollowing(now: setup.loop.now) }
    try wait { !earlier.replies.isEmpty }
    for value in ["1", "2"] { member.put("k", value) }
    shown = member.store.revision
    try wait { earlier.values.count == 2 }
    _ = try call(client, EtcdRPC.rangeOnce, RangeRequest(key: "k".bytes))
    // The open watch still delivers this put.
    member.refusal = { _, _ in .noLeader }
    member.put("k", "3")
    try wait { earlier.values.count == 3 && mirror.isClusterAway }
    mirror.permitted = Permitted(revision: shown, freshSince: nil)
  }

  private func wait(sourceLocation: SourceLocation = #_sourceLocation, until done: () -> Bool) throws {
    let isDone: Bool = run(setup.loop, until: done)
    try #require(isDone, sourceLocation: sourceLocation)
  }

  private func endOutage() { member.refusal = { _, _ in nil } }

  @Test func `a new watch shows nothing above the shown revision, and misses nothing when it resumes`() throws {
    // The last one joins the earlier watch, and is too far ahead for a progress reply.
    let streams: [Stream] = [0, shown - 1, shown, shown + 1, shown + 2].map { Stream(client, start: $0) }
    try wait { streams.allSatisfy { !$0.replies.isEmpty } }
    for stream in streams { stream.send(.progressRequest(WatchProgressRequest())) }
    try wait { streams.dropLast().allSatisfy { $0.replies.last?.watchID == -1 } }
    // The clients' permissions have to be checked before they get more.
    endOutage()
    try wait { streams.allSatisfy { $0.failure?.status.code == .unavailable } }
    #expect(streams.map(\.values) == [[], ["1", "2"], ["2"], [], []])
    #expect(Set(streams.flatMap(\.replies).map(\.header?.revision)) == [shown])
    let resumed = Stream(client, start: shown + 1)
    try wait { resumed.values == ["3"] }
  }

  /// The proxy's own watcher stands for any that lags without having to end, such as that of a slow client.
  @Test func `other watches continue without a gap when the outage is over`() throws {
    let owner = Owner()
    let watches = try #require(setup.commands[0].pipeline.sources.watches)
    watches.watch(owner, keys: KeyRange("k".bytes, []), start: shown) { _ in }
    try wait { !owner.revisions.isEmpty }
    #expect(owner.revisions == [shown])
    endOutage()
    try wait { !mirror.isClusterAway }
    member.put("k", "4")
    try wait { owner.revisions == [shown, shown + 1, shown + 2] && earlier.values == ["1", "2", "3", "4"] }
  }

  private final class Owner: WatchOwner {
    private(set) var revisions: [Int64] = []
    func watchDelivered(_ id: WatchTable.WatcherID, _ delivery: SharedEvents, first: Int) {
      revisions += delivery.reply.events[first...].compactMap(\.kv?.modRevision)
    }
    func watchCreated(_ id: WatchTable.WatcherID, _ header: ResponseHeader) {}
    func watchEnded(_ id: WatchTable.WatcherID, _ reply: WatchResponse, wasCreated: Bool) {}
    func watchStreamFailed(_ status: RPCStatus) {}
  }
}
