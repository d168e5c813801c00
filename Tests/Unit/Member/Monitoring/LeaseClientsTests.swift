import EtcdBase
import Testing

@testable import EtcdMonitoring

@Suite struct LeaseClientsTests {
  private let now: Instant = Instant(nanoseconds: 1)

  private func client(_ name: String, forwardedFor: String? = nil) -> LeaseClients.Client {
    LeaseClients.Client(name: name, address: "127.0.0.1:4711", forwardedFor: forwardedFor)
  }

  @Test func `many leases displace each other, but not that of a lock`() {
    let clients: LeaseClients = LeaseClients { $0 == LeaseID(1) }
    let leases: [LeaseID] = (1...3 * Int64(Limits.Page.leaseClients)).map { LeaseID($0) }
    for lease in leases { clients.note(lease, by: client("a"), at: now) }
    #expect(
      clients[LeaseID(1)] != nil && clients[LeaseID(2)] == nil && clients[leases[leases.count - 1]] != nil)
    #expect(leases.count { clients[$0] != nil } <= Limits.Page.leaseClients)
  }

  @Test func `the limit holds for locks too`() {
    let clients: LeaseClients = LeaseClients { _ in true }
    let leases: [LeaseID] = (1...3 * Int64(Limits.Page.leaseClients)).map { LeaseID($0) }
    for lease in leases { clients.note(lease, by: client("a"), at: now) }
    #expect(leases.count { clients[$0] != nil } <= Limits.Page.leaseClients)
  }

  @Test func `renewals of too many leases take turns`() {
    let clients: LeaseClients = LeaseClients { _ in false }
    let last: LeaseID = LeaseID(10 * Int64(Limits.Page.leaseClients))
    for lease in 1...last.rawValue { clients.note(LeaseID(lease), by: client("a"), at: now, isRenewal: true) }
    #expect(clients[LeaseID(1)] != nil && clients[last] == nil)
    clients.note(last, by: client("a"), at: now + Limits.Page.leaseClientPause, isRenewal: true)
    #expect(clients[last] != nil)
  }

  @Test func `a proxy that renews a lease does not hide the client that got it`() {
    let clients: LeaseClients = LeaseClients { _ in false }
    clients.note(LeaseID(1), by: client("a", forwardedFor: "127.0.0.2"), at: now)
    clients.note(LeaseID(1), by: client("proxy", forwardedFor: ""), at: now)
    #expect(clients[LeaseID(1)]?.client.name == "a")
    clients.note(LeaseID(1), by: client("b"), at: now)
    #expect(clients[LeaseID(1)]?.client.name == "b")
  }
}
