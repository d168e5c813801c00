import EtcdBase
import EtcdStateMachine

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

  private struct Slot {
    var lease: LeaseID = .none
    var at: Instant = Instant(nanoseconds: 0)
    var client: Client?
  }

  /// A lease may take any slot of one set, as in a processor's cache. A dictionary made renewals a quarter slower.
  private static let setWidth: Int = 8
  private static let setCount: Int = Limits.Page.leaseClients / setWidth
  /// Empty until the first lease. A set fills from its start.
  private var slots: [Slot] = []
  /// For each set, when it last took another lease.
  private var admissions: [Instant] = []
  private let hasLock: (LeaseID) -> Bool

  package init(hasLock: @escaping (LeaseID) -> Bool) { self.hasLock = hasLock }

  package subscript(lease: LeaseID) -> Use? {
    place(of: lease).flatMap { place in slots[place].client.map { ($0, slots[place].at) } }
  }

  package func note(_ lease: LeaseID, by client: Client, at now: Instant, isRenewal: Bool = false) {
    guard lease != .none, let place: Int = place(of: lease) ?? admit(lease, at: now, isRenewal: isRenewal)
    else { return }
    if slots[place].client !== client {
      // A proxy that renews for its clients must not hide the one that it named at the grant.
      if client.forwardedFor?.isEmpty == true, slots[place].client?.forwardedFor?.isEmpty == false { return }
      slots[place].client = client
    }
    slots[place].at = now
  }

  /// The top of the product depends on all bits of the ID.
  private static func set(of lease: LeaseID) -> Range<Int> {
    let first: Int =
      Int((UInt64(bitPattern: lease.rawValue) &* 0x9E37_79B9_7F4A_7C15) >> 48) % setCount * setWidth
    return first..<first + setWidth
  }

  private func place(of lease: LeaseID) -> Int? {
    slots.isEmpty ? nil : Self.set(of: lease).first { slots[$0].lease == lease }
  }

  /// Replaces the lease of the set that was used longest ago, and spares those of locks. Nil if a renewal has to wait.
  private func admit(_ lease: LeaseID, at now: Instant, isRenewal: Bool) -> Int? {
    if slots.isEmpty {
      slots = Array(repeating: Slot(), count: Limits.Page.leaseClients)
      admissions = Array(repeating: now, count: Self.setCount)
    }
    let set: Range<Int> = Self.set(of: lease)
    let number: Int = set.lowerBound / Self.setWidth
    let isFull: Bool = slots[set.upperBound - 1].lease != .none
    if isRenewal, isFull, now - admissions[number] < Limits.Page.leaseClientPause { return nil }
    let oldestFirst: [Int] = set.sorted { slots[$0].at < slots[$1].at }
    let place: Int = oldestFirst.first { !hasLock(slots[$0].lease) } ?? oldestFirst[0]
    (slots[place], admissions[number]) = (Slot(lease: lease), now)
    return place
  }
}
