import EtcdBase
import EtcdEvent
import EtcdInternalClient
import EtcdWire
import Testing

@testable import EtcdProxyServer

/// Two proxies with the same leasing prefix, and one member.
@Suite(.ownThread) final class LeasingHubTests {
  private let setup = GRPCProxies()
  private let member: LeasingMember
  /// Clients of the proxy at 10.0.0.9, whose lease is 1, and of the one at 10.0.0.8.
  private let owner: Client
  private let other: Client

  init() throws {
    member = try LeasingMember(setup.loop, "http://10.0.0.1:2379")
    setup.serve(flush: member.flush, close: member.close)
    let flags = ["--endpoints", "10.0.0.1:2379", "--experimental-leasing-prefix", "lz/"]
    owner = try setup.start(flags)
    let isFirst = setup.shows("leasing_session 1")
    other = try setup.start(at: "10.0.0.8:2379", flags)
    #expect(isFirst && setup.shows("leasing_session 1", at: 8))
    member.put("k", "1")
  }

  private func read(_ key: String = "k") throws -> String? {
    try call(owner, EtcdRPC.rangeOnce, RangeRequest(key: key.bytes)).kvs.first.map { String(utf8: $0.value) }
  }

  private func write(_ value: String, through client: Client) throws {
    _ = try call(client, EtcdRPC.put, PutRequest(key: "k".bytes, value: value.bytes))
  }

  @Test func `the first read acquires a key, and later ones need no member`() throws {
    #expect(try read() == "1")
    #expect(member.store.pairs[Key("lz/k")]?.lease == 1)
    let before = member.kvCalls
    #expect(try read() == "1")
    let txn = TxnRequest(success: [RequestOp(request: .requestRange(RangeRequest(key: "k".bytes)))])
    #expect(try call(owner, EtcdRPC.txn, txn).responses.count == 1)
    #expect(member.kvCalls == before)
  }

  @Test func `the owner's write is one call, and it knows the new value`() throws {
    _ = try read()
    let before = member.kvCalls
    try write("2", through: owner)
    #expect(try read() == "2")
    #expect(member.value("k") == "2" && member.value("lz/k") == "" && member.kvCalls == before + 1)
  }

  @Test(arguments: [RPCStatus.contextDeadlineExceeded, .contextCanceled])
  func `a write whose transaction is cut short fails with a status after which no client resends it`(
    status: RPCStatus
  ) {
    member.refusal = { path, _ in path.hasSuffix("/Txn") ? status : nil }
    #expect(throws: RPCFailure(.timeout)) { try write("2", through: owner) }
  }

  @Test func `a write through another proxy happens only after the owner has given the key back`() throws {
    _ = try read()
    let before = member.store.changes.count
    try write("2", through: other)
    let steps = member.store.changes[before...].map {
      "\(String(utf8: $0.key.bytes))=\($0.pair.map { String(utf8: $0.value) } ?? "gone")"
    }
    #expect(steps == ["lz/k=REVOKE", "lz/k=gone", "k=2"])
    #expect(try read() == "2")
    #expect(setup.shows("leasing_revoked_total 1"))
  }

  @Test(arguments: [128, 3])
  func `the deletion of a range asks for all its owned keys, in as many transactions as the member wants`(
    txnOperations: Int
  ) throws {
    let keys = (0..<6).map { "r/\($0)" }
    for key in keys {
      member.put(key, "1")
      #expect(try read(key) == "1")
    }
    member.txnOperations = txnOperations
    let delete = DeleteRangeRequest(key: "r/".bytes, rangeEnd: "r0".bytes)
    #expect(try call(other, EtcdRPC.deleteRange, delete).deleted == 6)
    for key in keys { #expect(try read(key) == nil) }
  }

  @Test func `the owner notices a write that bypassed the protocol`() throws {
    _ = try read()
    member.put("k", "2")
    #expect(run(setup.loop) { (try? read()) == "2" })
    #expect(member.value("lz/k") == "")
  }

  @Test func `when its lease is gone the proxy owns nothing, and begins another session`() throws {
    _ = try read()
    member.expire(1)
    #expect(setup.shows("leasing_keys 0"))
    try write("2", through: other)
    #expect(try read() == "2")
    #expect(run(setup.loop) { member.leases == [2, 3] })
  }

  @Test
  func `without the watch of the leasing keys a proxy revokes its lease, and begins again with a new watch`()
    throws
  {
    _ = try read()
    member.cancelWatches()
    #expect(run(setup.loop) { member.leases.isEmpty })
    #expect(member.value("lz/k") == nil)
    #expect(run(setup.loop) { member.leases.count == 2 })
  }

  @Test func `a proxy that stops gives its keys back`() throws {
    _ = try read()
    setup.commands[0].drain {}
    #expect(run(setup.loop) { member.leases == [2] })
    #expect(member.value("lz/k") == nil)
  }

  @Test func `a proxy that stops while it opens its watch takes no lease`() throws {
    member.onWatch = { [unowned self] in setup.commands[2].drain {} }
    _ = try setup.start(
      at: "10.0.0.7:2379", ["--endpoints", "10.0.0.1:2379", "--experimental-leasing-prefix", "lz/"])
    #expect(run(setup.loop) { member.onWatch == nil })
    _ = try call(other, EtcdRPC.put, PutRequest(key: "later".bytes))
    #expect(member.leases == [1, 2])
  }
}
