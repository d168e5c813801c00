import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdMemoryNetwork
import EtcdWire
import Testing

@testable import EtcdConfig
@testable import EtcdPipeline
@testable import EtcdProxyServer
@testable import EtcdUpstream

@Suite struct KeyReadTests {
  /// A proxy in front of a member that answers a `Range` only when it is told to.
  private final class Setup {
    let directory: TemporaryDirectory = TemporaryDirectory()
    let loop: EventLoop = EventLoop()
    let member: FakeMember
    let engine: ProxyEngine
    private var isListening: Bool = false

    init() throws {
      _ = MemoryNetwork(loop)
      member = try FakeMember(loop, "http://10.0.0.1:2379")
      member.members = [member.url]
      var settings = try proxySettings([
        "--proxy=on", "--data-dir", directory.path, "--listen-client-urls=http://10.0.0.9:2379", "--threads=1",
      ])
      settings.compatibility.servesKeys = true
      settings.initialCluster = "m=" + member.url.text
      engine = try ProxyEngine(loop, ProxyConfiguration(settings), seed: 1, log: .silent)
      loop.onTurnEnd = { [member, flushProxy = loop.onTurnEnd] in
        flushProxy?()
        member.flush()
      }
      engine.prepare { [unowned self] failure in
        engine.start()
        isListening = failure == nil
      }
      #expect(run(loop) { isListening && engine.members.table.records.allSatisfy(\.isConnected) })
      member.holdsCalls = true
    }

    deinit {
      engine.close()
      member.close()
      loop.onTurnEnd = nil
    }

    var reads: KeyReads? { engine.pipeline.sources.keyReads }

    func get(_ target: String, _ field: String = "") -> RawClient {
      let text: String = "GET \(target) HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\(field)\r\n"
      return RawClient(loop, to: .ip([10, 0, 0, 9], port: 2379), text)
    }

    func awaitReads(_ count: Int) { #expect(run(loop) { member.held.count >= count }) }

    func answer(_ read: Int, _ value: String) {
      let pair = KeyValue(key: "/k".bytes, modRevision: 5, value: value.bytes)
      member.held[read].replyUnary(
        RangeResponse(header: ResponseHeader(revision: 5), kvs: [pair], count: 1).encoded())
    }

    func awaitEnds(_ clients: [RawClient]) { #expect(run(loop) { clients.allSatisfy(\.didEnd) }) }

    /// Answers each read that comes, until the clients have their responses.
    func serve(_ clients: [RawClient], from first: Int, _ value: String) {
      var next: Int = first
      #expect(
        run(loop) {
          for read in next..<member.held.count { answer(read, value) }
          next = member.held.count
          return clients.allSatisfy(\.didEnd)
        })
    }
  }

  @Test func `equal requests share reads, but none that began before they arrived`() throws {
    let setup = try Setup()
    let early: RawClient = setup.get("/kv/k")
    setup.awaitReads(1)
    let crowd: [RawClient] = (0..<200).map { _ in setup.get("/kv/k") }
    setup.awaitReads(2)
    setup.answer(0, "old")
    setup.serve([early] + crowd, from: 1, "new")
    #expect(early.text.hasSuffix("\r\nold") && crowd.allSatisfy { $0.text.hasSuffix("\r\nnew") })
    #expect(setup.member.held.count < crowd.count)
  }

  @Test func `the limit that one client has reached fails no other request`() throws {
    let setup = try Setup()
    let crowd: [RawClient] = (0..<20).map { _ in setup.get("/kv/k") }
    setup.awaitReads(1)
    setup.member.held[0].replyError(8, "quota")
    setup.serve(crowd, from: 1, "v")
    #expect(crowd.count { $0.text.hasSuffix("\r\nv") } == crowd.count - 1)
  }

  @Test func `a read begins again when the request that carries it leaves`() throws {
    let setup = try Setup()
    let crowd: [RawClient] = (0..<20).map { setup.get("/kv/k?wait=1h", "user-agent: \($0)\r\n") }
    setup.awaitReads(1)
    let carrier: Int = try #require(setup.member.held[0].headers["user-agent"].flatMap { Int($0) })
    crowd[carrier].finishSending()
    setup.awaitEnds([crowd[carrier]])
    setup.serve(crowd, from: 1, "v")
    #expect(crowd.count { $0.text.hasSuffix("\r\nv") } == crowd.count - 1)
  }

  @Test func `large reads wait for each other and for memory, and small ones do not`() throws {
    let setup = try Setup()
    let reads: KeyReads = try #require(setup.reads)
    let queue = ReadQueue(setup.loop) {}
    func add(_ count: Int, bytes: Int) {
      for _ in 0..<count {
        let read = SharedRead(nil, reads)
        read.expectedBytes = bytes
        queue.add(read)
      }
    }
    func begun() -> [SharedRead] { (0..<1000).compactMap { _ in queue.next() } }
    add(100, bytes: Limits.KeyReads.pageBytes)
    let first: [SharedRead] = begun()
    #expect(first.count == 4)
    queue.release(first[0])
    #expect(begun().count == 1)
    queue.heldBytes = queue.budget.tightBytes
    queue.beginRound()
    add(10, bytes: 0)
    #expect(begun().map(\.expectedBytes) == Array(repeating: 0, count: 10))
    #expect(
      !queue.allows(100_000, insteadOf: 0, for: first[1]) && queue.allows(100, insteadOf: 0, for: first[1]))
    queue.heldBytes = 0
    #expect(begun().count == 4)
  }

  @Test func `only requests with the same query and the same credentials have the same sharing key`() throws {
    func key(
      _ target: String = "/kv/a", _ headers: HeaderList = [:], _ holder: (name: String, id: String?)? = nil
    )
      throws -> Key
    {
      KeyReads.sharingKey(try KeyQuery(target.bytes), headers, holder: holder)
    }
    let targets: [String] = [
      "/kv/a", "/kv/b", "/kv/a?prefix", "/kv/a?prefix&limit=1", "/kv/a?revision=2", "/kv/a?prefix&after=/ab",
    ]
    let fields: [HeaderList] = [
      ["authorization": "a"], ["authorization": "b"], ["token": "a"], ["grpc-metadata-token": "a"],
      ["grpc-timeout": "1S"],
    ]
    let holders: [(name: String, id: String?)] = [("a", nil), ("b", nil), ("a", "1"), ("a", "2")]
    let keys: [Key] =
      try targets.map { try key($0) } + fields.map { try key("/kv/a", $0) }
      + holders.map { try key("/kv/a", [:], $0) }
    #expect(Set(keys).count == keys.count)
    #expect(try key("/kv/a?wait=1s&etag=x", ["if-none-match": "y", "user-agent": "z"]) == key())
  }

  @Test func `a page with the same keys reuses the body, however its reply was split`() throws {
    let query = try KeyQuery("/kv/?prefix".bytes)
    func page(_ pieces: [RangeResponse], earlier: KeyPage? = nil) throws -> KeyPage {
      var built = KeyPage.Builder(revision: 0)
      for piece in pieces {
        let bytes: Bytes = piece.encoded()
        _ = try bytes.withSpan { bytes throws(DecodeError) in try built.add(bytes) }
      }
      return KeyPage(built, for: query, history: "h", earlier: earlier)
    }
    let a = KeyValue(key: [0x61], modRevision: 2)
    let b = KeyValue(key: [0x62], modRevision: 3, value: [0xFF])
    let whole: KeyPage = try page([RangeResponse(header: ResponseHeader(revision: 3), kvs: [a, b], count: 2)])
    let split: KeyPage = try page(
      [RangeResponse(header: ResponseHeader(revision: 4), kvs: [a]), RangeResponse(kvs: [b], count: 2)],
      earlier: whole)
    #expect(split.revision == 4 && split.tag == whole.tag && split.body?.content === whole.body?.content)
    #expect(whole.body?.content.bytes == [a, b].listText())
    let changed: KeyPage = try page([RangeResponse(kvs: [a])], earlier: split)
    #expect(changed.tag != whole.tag && changed.body?.content.bytes == [a].listText())
  }
}
