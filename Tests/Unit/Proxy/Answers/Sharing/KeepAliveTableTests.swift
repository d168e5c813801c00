import EtcdBase
import Testing

@testable import EtcdSharing

extension KeepAliveTable {
  /// The streams that are answered, where no renewal has joined and the time therefore does not matter.
  fileprivate mutating func renewed(_ renewal: Renewal) -> [StreamID] {
    renewed(renewal, at: Instant(nanoseconds: 0)).map(\.stream)
  }
}

@Suite struct KeepAliveTableTests {
  private func at(_ seconds: Double) -> Instant { Instant(nanoseconds: Int64(seconds * 1e9)) }
  private func renewal(_ ttl: Int64) -> KeepAliveTable.Renewal { .init(lease: 7, ttl: ttl) }

  private func replies(_ pairs: (Int, Int64)...) -> [KeepAliveTable.Reply] {
    pairs.map { KeepAliveTable.Reply(stream: $0.0, ttl: $0.1) }
  }

  @Test func `renewals that join one in flight cost no call, and get the time that is left`() {
    var table = KeepAliveTable()
    #expect(table.request(7, by: 1, at: at(0)) == .send)
    #expect(table.request(7, by: 2, at: at(1.5)) == .wait)
    #expect(table.request(7, by: 2, at: at(1.5)) == .wait)
    #expect(table.renewed(renewal(9), at: at(2)) == replies((1, 9), (2, 7), (2, 7)))
    #expect(table.pendingLeases.isEmpty)
    #expect(table.renewed(renewal(9)) == [])
  }

  enum Obstacle: CaseIterable { case lateReply, missingLease, invalidation }

  @Test(arguments: Obstacle.allCases)
  func `joined renewals share the next call if the reply says nothing about them`(obstacle: Obstacle) {
    var table = KeepAliveTable()
    _ = table.request(7, by: 1, at: at(0))
    if obstacle == .invalidation { table.invalidate() }
    for stream in [2, 3] { #expect(table.request(7, by: stream, at: at(1)) == .wait) }
    let ttl: Int64 = obstacle == .missingLease ? 0 : 9
    #expect(table.renewed(renewal(ttl), at: at(obstacle == .lateReply ? 8 : 2)) == replies((1, ttl)))
    #expect(table.pendingLeases == [7])
    #expect(table.renewed(renewal(9), at: at(9)) == replies((2, 9), (3, 9)))
    #expect(table.byStream == [2: [7]])
  }

  @Test func `a client that is alone gets the full TTL for each of several renewals sent at once`() {
    var table = KeepAliveTable()
    for _ in 0..<3 { _ = table.request(7, by: 1, at: at(0)) }
    #expect(table.renewed(renewal(9), at: at(0.1)) == replies((1, 9)))
    #expect(table.renewed(renewal(9), at: at(0.2)) == replies((1, 9), (1, 9)))
  }

  @Test
  func `the leader's renewals go to the member; the others get what is left, for a third of the lease's time`()
  {
    var table = KeepAliveTable()
    #expect(table.request(7, by: 1, at: at(0)) == .send)
    #expect(table.renewed(renewal(9)) == [1])
    #expect(table.request(7, by: 2, at: at(0.5)) == .reply(renewal(8)))
    #expect(table.request(7, by: 2, at: at(2.9)) == .reply(renewal(6)))
    #expect(table.request(7, by: 1, at: at(2.9)) == .send)
    #expect(table.renewed(renewal(9)) == [1])
    #expect(table.request(7, by: 2, at: at(4)) == .reply(renewal(7)))
    // The leader is late, so the next stream leads.
    #expect(table.request(7, by: 2, at: at(6)) == .send)
    #expect(table.renewed(renewal(9)) == [2])
    #expect(table.request(7, by: 1, at: at(6.1)) == .reply(renewal(8)))
    #expect(table.request(7, by: 2, at: at(6.1)) == .send)
  }

  @Test func `no client is told zero seconds: each renewal of a short lease goes to the member`() {
    var table = KeepAliveTable()
    #expect(table.request(7, by: 1, at: at(0)) == .send)
    #expect(table.renewed(renewal(1)) == [1])
    #expect(table.request(7, by: 2, at: at(0.1)) == .send)
  }

  @Test func `when the leader leaves, the next renewal goes to the member`() {
    var table = KeepAliveTable()
    #expect(table.request(7, by: 1, at: at(0)) == .send)
    #expect(table.renewed(renewal(9)) == [1])
    table.left(1)
    #expect(table.leases.isEmpty)
    #expect(table.request(7, by: 2, at: at(0.1)) == .send)
    #expect(table.request(7, by: 3, at: at(0.1)) == .wait)
    table.left(2)
    #expect(table.renewed(renewal(9), at: at(0.1)) == [])
    #expect(table.renewed(renewal(9)) == [3])
    // The one that waited leads.
    #expect(table.request(7, by: 4, at: at(0.2)) == .reply(renewal(8)))
    table.left(3)
    #expect(table.leases.isEmpty)
  }

  @Test func `replies about expired leases, and replies from before an invalidation, are not shared`() {
    var table = KeepAliveTable()
    #expect(table.request(7, by: 1, at: at(0)) == .send)
    #expect(table.renewed(renewal(0)) == [1])
    #expect(table.leases.isEmpty)
    #expect(table.request(7, by: 1, at: at(1)) == .send)
    #expect(table.renewed(renewal(9)) == [1])
    table.invalidate()
    #expect(table.request(7, by: 2, at: at(1)) == .send)
    // This renewal was sent before the invalidation: its reply is for those who wait, and for nobody else.
    table.invalidate()
    #expect(table.renewed(renewal(9)) == [2])
    #expect(table.request(7, by: 3, at: at(1)) == .send)
  }

  @Test func `when the member's stream fails, each waiting stream is told once and nothing stays behind`() {
    var table = KeepAliveTable()
    #expect(table.request(7, by: 1, at: at(0)) == .send)
    #expect(table.request(7, by: 2, at: at(0)) == .wait)
    #expect(table.request(8, by: 1, at: at(0)) == .send)
    #expect(table.pendingLeases.sorted() == [7, 8])
    #expect(table.failed() == [1, 2])
    #expect(table.pendingLeases.isEmpty)
    #expect(table.leases.isEmpty)
  }

  @Test func `a table full of abandoned leases makes room for one in use`() {
    var table = KeepAliveTable()
    for id in 100..<100 + Int64(Limits.GRPCProxy.rememberedLeases) {
      _ = table.request(id, by: 1, at: at(0))
      _ = table.renewed(.init(lease: id, ttl: 9))
    }
    for time in [100.0, 103] {
      _ = table.request(7, by: 1, at: at(time))
      _ = table.renewed(renewal(9))
    }
    let decision = table.request(7, by: 2, at: at(104))
    #expect(decision == .reply(renewal(8)))
  }

  @Test func `a stream that has lost the lead keeps no record of the lease`() {
    var table = KeepAliveTable()
    _ = table.request(7, by: 1, at: at(0))
    _ = table.renewed(renewal(9))
    _ = table.request(7, by: 2, at: at(5))
    _ = table.renewed(renewal(0))
    #expect(table.byStream.isEmpty)
  }
}
