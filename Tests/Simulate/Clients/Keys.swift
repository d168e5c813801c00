import EtcdBase
import EtcdWire

/// The keys that clients use, as the members store them.
enum Keys {
  /// Every namespace is a prefix of this.
  static let root: Bytes = "/app/".bytes
  static let all: (start: Bytes, end: Bytes) = (root + "k".bytes, root + "l".bytes)
  /// No client puts it.
  static let unused: Bytes = root + "unused".bytes

  static func key(_ number: Int) -> Bytes { root + "k\(number)".bytes }
  static func random() -> Bytes { key(chance.below(world.plan.keyCount)) }
  static func isOfClients(_ event: KVEvent) -> Bool { event.kv?.key.starts(with: root) == true }
}

/// Values that are unique in a run.
enum Values {
  static let mark: UInt8 = UInt8(ascii: "v")
  private static var count: Int = 0

  static func next() -> Bytes {
    let odds = world.proxies.contains(where: \.traits.limitsResponses) ? 4 : 30
    return next(padding: chance.oneIn(odds) ? chance.below(world.plan.longestValue) : 0)
  }

  static func next(padding: Int) -> Bytes {
    count += 1
    return [mark] + "\(count)".bytes + Bytes(repeating: UInt8(ascii: "."), count: padding)
  }
}
