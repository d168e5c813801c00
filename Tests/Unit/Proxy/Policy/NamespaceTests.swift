import EtcdBase
import EtcdPolicy
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdLeasing
@testable import EtcdSharing

@Suite struct NamespaceTests {
  private let space = Namespace("ns/".bytes)

  @Test func `ranges keep to the name space, also those without an end`() {
    #expect(space.into("a".bytes, []) == ("ns/a".bytes, []))
    #expect(space.into("a".bytes, "b".bytes) == ("ns/a".bytes, "ns/b".bytes))
    #expect(space.into([0], [0]) == ("ns/\0".bytes, "ns0".bytes))
  }

  private func there<Query: WireMessage>(_ path: String, _ query: Query) throws -> Query {
    let method = try #require(EtcdWire.Method.at(path))
    let rewrite = try #require(space.rewriting(of: method).request)
    return try Query(decoding: query.encoded().withSpan { bytes in try rewrite(bytes) })
  }

  private func upstream<Reply: WireMessage>(_ path: String, _ reply: Reply) throws -> Reply {
    let method = try #require(EtcdWire.Method.at(path))
    let rewrite = try #require(space.rewriting(of: method).reply)
    return try Reply(decoding: reply.encoded().withSpan { bytes in try rewrite(bytes) })
  }

  @Test func `transactions are changed to their depth`() throws {
    var inner = TxnRequest()
    inner.success = [RequestOp(request: .requestDeleteRange(DeleteRangeRequest(key: "d".bytes, rangeEnd: [0])))]
    var txn = TxnRequest()
    txn.compare = [Compare(key: "c".bytes)]
    txn.success = [RequestOp(request: .requestPut(PutRequest(key: "p".bytes)))]
    txn.failure = [
      RequestOp(request: .requestRange(RangeRequest(key: "r".bytes))), RequestOp(request: .requestTxn(inner)),
    ]
    let changed = try there("/etcdserverpb.KV/Txn", txn)
    #expect(changed.compare[0].key == "ns/c".bytes)
    #expect(
      changed.writtenRanges == [
        KeyRange("ns/p".bytes, []), KeyRange("ns/d".bytes, "ns0".bytes),
      ])
    var reply = TxnResponse()
    reply.responses = [
      ResponseOp(response: .responsePut(PutResponse(prevKv: KeyValue(key: "ns/p".bytes)))),
      ResponseOp(
        response: .responseTxn(
          TxnResponse(responses: [
            ResponseOp(
              response: .responseDeleteRange(DeleteRangeResponse(prevKvs: [KeyValue(key: "ns/d".bytes)])))
          ]))),
    ]
    let seen = try upstream("/etcdserverpb.KV/Txn", reply)
    guard case .responsePut(let put)? = seen.responses[0].response,
      case .responseTxn(let deep)? = seen.responses[1].response,
      case .responseDeleteRange(let deleted)? = deep.responses[0].response
    else {
      Issue.record("other replies")
      return
    }
    #expect(put.prevKv?.key == "p".bytes && deleted.prevKvs[0].key == "d".bytes)
  }

  @Test func `locks, elections and the keys of leases belong to the name space too`() throws {
    #expect(try there("/v3lockpb.Lock/Lock", LockRequest(name: "m".bytes)).name == "ns/m".bytes)
    #expect(try upstream("/v3lockpb.Lock/Lock", LockResponse(key: "ns/m/1".bytes)).key == "m/1".bytes)
    #expect(try there("/v3lockpb.Lock/Unlock", UnlockRequest(key: "m/1".bytes)).key == "ns/m/1".bytes)
    let leader = LeaderKey(name: "e".bytes, key: "e/1".bytes, rev: 3, lease: 4)
    let resign = try there("/v3electionpb.Election/Resign", ResignRequest(leader: leader))
    #expect(resign.leader == LeaderKey(name: "ns/e".bytes, key: "ns/e/1".bytes, rev: 3, lease: 4))
    let won = try upstream("/v3electionpb.Election/Campaign", CampaignResponse(leader: resign.leader))
    #expect(won.leader == leader)
    let keys = try upstream(
      "/etcdserverpb.Lease/LeaseTimeToLive", LeaseTimeToLiveResponse(keys: ["ns/a".bytes, "b".bytes]))
    #expect(keys.keys == ["a".bytes])
    let event = KVEvent(kv: KeyValue(key: "ns/w".bytes), prevKv: KeyValue(key: "ns/w".bytes))
    let watched = try upstream("/etcdserverpb.Watch/Watch", WatchResponse(events: [event]))
    #expect(watched.events[0].kv?.key == "w".bytes && watched.events[0].prevKv?.key == "w".bytes)
  }

  @Test func `a range is rewritten alike however it is encoded`() throws {
    var inPlace = 0
    let fields: [Bytes] = [
      [], [0x0A, 1, 0x61], [0x0A, 0], [0x8A, 0, 1, 0x62], [0x12, 1, 0x7A], [0x12, 1, 0], [0x12, 0], [0x38, 1],
      [0x38, 0], [0x18, 0x80, 1],
    ]
    for message in fields.flatMap({ a in fields.flatMap { b in fields.map { a + b + $0 } } }) {
      var expected = try RangeRequest(decoding: message)
      space.into(&expected)
      var rewritten = Bytes()
      if message.withSpan({ EncodedRange.withPrefix(space.prefix, $0) { rewritten = Bytes($0) } }) {
        inPlace += 1
        #expect(try RangeRequest(decoding: rewritten) == expected)
      }
      #expect(try message.withSpan { try EncodedRange.isSerializable($0) } == expected.serializable)
    }
    #expect(inPlace > 100)
  }

  @Test func `two namespaces share neither cached replies nor encoded events`() throws {
    let keys = [("a/", "k"), ("b/", "k"), ("a/", "b/k"), ("a/b/", "k")].map { prefix, key in
      var request = RangeRequest(key: key.bytes)
      Namespace(prefix.bytes).into(&request)
      return request.encoded().withSpan { CachedReads.key(of: $0, hiddenKeyBytes: prefix.count) }
    }
    #expect(Set(keys).count == 4)
    let events = SharedEvents(WatchResponse(events: [KVEvent(kv: KeyValue(key: "a/b/k".bytes))]))
    let seen = try ["", "a/", "a/b/"].map {
      try WatchResponse(decoding: events.encoded([], from: 0, in: Namespace($0.bytes)).bytes).events[0].kv?.key
    }
    #expect(seen == ["a/b/k", "b/k", "k"].map(\.bytes))
  }

  @Test func `leasing keys lie inside the namespace`() {
    let keys = LeasingKeys(prefix: "lz/".bytes, within: space)
    #expect(keys.of(Key("ns/k")) == "ns/lz/k".bytes && keys.owned(by: "ns/lz/k".bytes) == Key("ns/k"))
    #expect(keys.of(KeyRange("ns/a".bytes, "ns/b".bytes)) == KeyRange("ns/lz/a".bytes, "ns/lz/b".bytes))
    #expect(keys.of(space.into(KeyRange("a".bytes, [0]))) == KeyRange("ns/lz/a".bytes, "ns/lz0".bytes))
  }

  @Test func `without a name space messages pass as they are`() throws {
    let method = try #require(EtcdWire.Method.at("/etcdserverpb.KV/Put"))
    let rewriting = Namespace([]).rewriting(of: method)
    #expect(rewriting.request == nil && rewriting.reply == nil)
  }
}
