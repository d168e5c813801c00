import EtcdWire

/// Matches the replies on one watch stream to the groups that they are for.
///
/// Each watch is requested with its group's number as the ID, but Go's gRPC proxy chooses IDs itself and confirms watches in any order. So
/// watches are created one at a time until the upstream has shown that it honors IDs.
struct UpstreamWatchIDs {
  typealias GroupID = WatchTable.GroupID

  /// Nil until the first watch is confirmed. Requested IDs came with etcd 3.4, as did progress requests.
  private(set) var areHonored: Bool?
  /// Oldest first.
  private var unconfirmed: ArraySlice<GroupID> = []
  private var groups: [Int64: GroupID] = [:]
  private var ids: [GroupID: Int64] = [:]

  var mayRequest: Bool { areHonored == true || unconfirmed.isEmpty }
  var hasUnconfirmed: Bool { !unconfirmed.isEmpty }

  func group(of id: Int64) -> GroupID? { groups[id] }

  mutating func requested(_ group: GroupID) { unconfirmed.append(group) }

  /// Returns the group that a reply with `created` confirms or refuses.
  mutating func confirmed(_ reply: WatchResponse) -> GroupID? {
    let isRefusal: Bool = reply.canceled || reply.watchID == -1
    guard groups[reply.watchID] == nil, let oldest = unconfirmed.first else { return nil }
    if !isRefusal, areHonored == nil { areHonored = reply.watchID == oldest }
    let place: Int? = areHonored == true && !isRefusal ? unconfirmed.firstIndex(of: reply.watchID) : nil
    let group: GroupID = place.map { unconfirmed[$0] } ?? oldest
    if let place, group != oldest { unconfirmed.remove(at: place) } else { unconfirmed.removeFirst() }
    if unconfirmed.isEmpty { unconfirmed = [] }
    guard !isRefusal else { return group }
    groups[reply.watchID] = group
    ids[group] = reply.watchID
    return group
  }

  /// Returns the ID under which the watch must be canceled; nil if it is not confirmed.
  mutating func remove(_ group: GroupID) -> Int64? {
    guard let id = ids.removeValue(forKey: group) else { return nil }
    groups[id] = nil
    return id
  }
}
