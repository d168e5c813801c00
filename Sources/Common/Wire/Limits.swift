import EtcdBase

extension Limits.Input {
  /// Protobuf messages inside each other. A nested transaction takes two levels, so this allows 500. Go has no bound
  /// but its stack.
  package static var messageNesting: Int { 1_000 }
}

extension Limits.Auth {
  /// The longest prefix of a permission that is tried as a namespace. It bounds the work of one list of leases.
  static var namespaceBytes: Int { 1_024 }
}
