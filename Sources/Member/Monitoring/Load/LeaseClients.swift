import Base
import StateMachine

/// Remembers which client last granted or renewed a lease at this member, or asked for a lock with it. It is in memory only: after a
/// restart the next renewal tells it again.
package final class LeaseClients {
  /// One for all renewals of a stream.
  package final class Client {
    /// The user, else the common name of the certificate. May be empty.
    package let name: String
    /// Host and port; empty for a unix socket.
    package let address: String
    /// The clients that a proxy names. Empty for a proxy's own call, and nil without a proxy.
    package let forwardedFor: String?

    package init(name: String, address: String, forwardedFor: String?) {
      self.name = name
      self.address = address
      self.forwardedFor = forwardedFor.map {
        String(decoding: $0.utf8.prefix(Limits.Page.forwardedAddressBytes), as: UTF8.self)
      }
    }
  }

  package typealias Use = (client: Client, at: Instant)

  private var uses: [LeaseID: Use] = [:]
  private let hasLock: (LeaseID) -> Bool

  package init(hasLock: @escaping (LeaseID) -> Bool) { self.hasLock = hasLock }

  package subscript(lease: LeaseID) -> Use? { uses[lease] }

  package func note(_ lease: LeaseID, by client: Client, at now: Instant) {
    // A proxy that renews for its clients must not hide the one that it named at the grant.
    if client.forwardedFor?.isEmpty == true, uses[lease]?.client.forwardedFor?.isEmpty == false { return }
    if uses.count >= Limits.Page.leaseClients { forgetAllButLocks() }
    uses[lease] = (client, now)
  }

  private func forgetAllButLocks() {
    let kept: [(key: LeaseID, value: Use)] = uses.filter { hasLock($0.key) }
    uses.removeAll(keepingCapacity: true)
    for (lease, use) in kept.prefix(Limits.Page.leaseClients / 2) { uses[lease] = use }
  }
}
