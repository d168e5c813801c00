import EtcdBase
import Testing

@testable import EtcdSharing

@Suite struct KeepAliveTableTests {
  private func at(_ seconds: Double) -> Instant { Instant(nanoseconds: Int64(seconds * 1e9)) }
  private func renewal(_ ttl: Int64) -> KeepAliveTable.Renewal { .init(lease: 7, ttl: ttl) }

  @Test func `renewals sent at once cost one call, and each gets the reply`() {
    var table = KeepAliveTable()
    #expect(table.request(7, by: 1, at: at(0)) == .send)
    #expect(table.request(7, by: 2, at: at(0)) == .wait)
    #expect(table.request(7, by: 2, at: at(0)) == .wait)
    #expect(table.renewed(renewal(9)) == [1, 2, 2])
    #expect(table.renewed(renewal(9)) == [])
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
