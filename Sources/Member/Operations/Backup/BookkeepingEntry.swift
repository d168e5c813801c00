import EtcdBase
import EtcdWire

/// An entry that members write when they start or elect a leader. It changes nothing that a client has stored.
enum BookkeepingEntry {
  /// A member publishes its name.
  case start(member: String)
  case other

  /// Nil for all other entries.
  init?(_ entry: Entry) {
    guard entry.type == .normal else { return nil }
    let data: Bytes = entry.data ?? []
    if data.isEmpty {
      self = .other
      return
    }
    switch (try? InternalRaftRequest(decoding: data))?.body ?? (try? .v2(V2Request(decoding: data))) {
    case .clusterMemberAttrSet(let request)?: self = .start(member: request.memberAttributes?.name ?? "")
    case .clusterVersionSet?: self = .other
    case .v2(let request)? where request.path.hasPrefix("/0/") || request.method == "QGET":
      self = (try? JSONValue(parsing: request.val.bytes))?["name"]?.string.map { .start(member: $0) } ?? .other
    default: return nil
    }
  }
}
