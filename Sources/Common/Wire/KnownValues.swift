// Refusals of enum numbers that the schema does not define. Only requests are checked: an entry that has such a number anyway, because
// another release proposed it, is applied as Go etcd applies it.

extension RPCStatus {
  package static func unknown(_ what: String, _ number: Int32) -> RPCStatus {
    RPCStatus(.invalidArgument, "etcdserver: unknown \(what) \(number)")
  }
}

extension Permission {
  // As etcd 3.4: auth/range_perm_cache.go, getMergedPerms. An unknown type allows nothing.
  package var allowsReading: Bool { permType == .read || permType == .readwrite }
  package var allowsWriting: Bool { permType == .write || permType == .readwrite }
}

extension WatchCreateRequest {
  /// Nil if all its filters are known.
  package var filterRefusal: RPCStatus? {
    for case .unrecognized(let number) in filters { return .unknown("watch filter", number) }
    return nil
  }
}
