import EtcdBase

/// A dictionary by lease, in many parts. One dictionary of a million leases would stop the loop each time it grows.
struct LeaseTable<Value> {
  private(set) var parts: [[LeaseID: Value]] = Array(repeating: [:], count: 256)

  subscript(id: LeaseID) -> Value? {
    get { parts[Self.part(of: id)][id] }
    _modify { yield &parts[Self.part(of: id)][id] }
  }

  var count: Int { parts.reduce(0) { $0 + $1.count } }

  /// The top byte of the product depends on all bits of the ID.
  static func part(of id: LeaseID) -> Int {
    Int((UInt64(bitPattern: id.rawValue) &* 0x9E37_79B9_7F4A_7C15) >> 56)
  }
}
