import EtcdBase
import EtcdJoin

/// Hands out addresses to all namespaces. It avoids two cases that docs/join.md lists as limits.
struct AddressPool {
  private var serial: Int = 0
  private var released: [(address: String, namespace: String, at: Instant)] = []
  /// The namespace in which each member has first had each address.
  private var claims: [MemberID: [String: String]] = [:]

  mutating func unused() -> String {
    serial += 1
    return "a\(serial)"
  }

  mutating func release(addressOf machine: Machine) {
    released.append((machine.address, machine.space.name, machine.world.now))
  }

  /// Prefers recent addresses, which are still remembered. A listed URL counts as leading to an address while replies say so.
  mutating func reuse(in space: Namespace) -> String {
    let world = space.world
    let places = released.indices.filter {
      !world.naming.isList || released[$0].namespace == space.name
        || world.now - released[$0].at > Limits.Join.addressLifetime
    }
    guard let place = world.pick(Array(places.suffix(10))) else { return unused() }
    if released[place].namespace != space.name {
      world.counts["addresses from another namespace", default: 0] += 1
    }
    return released.remove(at: place).address
  }

  /// False if the same member has had the address in another namespace. A copy at that address looks like a restart of the original.
  mutating func claim(addressOf machine: Machine) -> Bool {
    let id = machine.volume.record.id
    guard id != .none else { return true }
    if let owner = claims[id]?[machine.address] { return owner == machine.space.name }
    claims[id, default: [:]][machine.address] = machine.space.name
    return true
  }
}
