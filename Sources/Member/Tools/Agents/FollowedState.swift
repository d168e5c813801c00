import EtcdBase
import EtcdWire

/// What `follow` remembers of the last answer that it has accepted. It is saved beside the file, whose format belongs to its reader.
///
/// Revisions order the answers of one history exactly, but a restore starts another history. A mirror that was cut off before the restore
/// may then have the higher revision, and only the age that it states shows that its answer is older.
struct FollowedState: Equatable {
  /// A checksum of the followed range, so that the state is not applied to other keys.
  let range: UInt32
  let cluster: UInt64
  let revision: Int64
  let list: ListSummary
  /// A stale answer must show the cluster as it was after this time, in seconds since 1970.
  private(set) var horizon: Int64
  /// The file's modification time. With another one, the content may not be from this answer.
  var fileTime: Int64?

  init(range: UInt32, _ header: ResponseHeader, _ list: ListSummary, after previous: FollowedState?, now: Int64)
  {
    self.range = range
    self.list = list
    cluster = header.clusterID
    revision = header.revision
    horizon = header.confirmedTime(now: now) - Limits.Agent.ageToleranceSeconds
    guard let previous else { return }
    // The clock may have been set back since.
    horizon = previous.isOtherHistory(header) ? now : min(now, max(horizon, previous.horizon))
  }

  /// Whether a current answer with this header proves that the cluster has been restored or replaced.
  func isOtherHistory(_ header: ResponseHeader) -> Bool {
    header.clusterID != cluster || header.revision < revision
  }

  /// Whether an answer may replace a file that was modified at `fileTime`, in nanoseconds since 1970.
  static func allows(_ header: ResponseHeader, after state: FollowedState?, fileTime: Int64, now: Int64) -> Bool
  {
    guard header.staleSeconds > 0 else { return true }
    let confirmed: Int64 = header.confirmedTime(now: now)
    if let state, state.isOtherHistory(header) || confirmed <= state.horizon { return false }
    return state?.fileTime == fileTime || confirmed > fileTime / 1_000_000_000
  }

  /// The passing of time alone is no reason to save the state again.
  func differs(from saved: FollowedState?) -> Bool {
    var saved: FollowedState? = saved
    saved?.horizon = horizon
    return saved != self
  }
}

extension FollowedState {
  init?(_ json: JSONValue) {
    guard let range: UInt32 = json["range"]?.integer(), let cluster = json["cluster_id"]?.uint64,
      let revision = json["revision"]?.int64, let horizon = json["horizon"]?.int64,
      let count: Int = json["keys"]?.integer(), let leased = json["leased_keys"]?.array,
      let checksum: UInt32 = json["checksum"]?.integer()
    else { return nil }
    self.range = range
    self.cluster = cluster
    self.revision = revision
    self.horizon = horizon
    list = ListSummary(count: count, leased: Set(leased.compactMap { $0.integer() }), checksum: checksum)
    fileTime = json["file_time"]?.int64
  }

  var json: JSONValue {
    JSONValue([
      "range": .integer(range), "cluster_id": .integer(cluster), "revision": .integer(revision),
      "horizon": .integer(horizon), "keys": .integer(list.count),
      "leased_keys": .array(list.leased.sorted().map { .integer($0) }),
      "checksum": .integer(list.checksum), "file_time": fileTime.map { .integer($0) },
    ])
  }
}

/// The entries that a file lists.
struct ListSummary: Equatable {
  let count: Int
  /// A checksum of the name of each key that has a lease.
  let leased: Set<UInt32>
  /// Of the keys and their revisions.
  let checksum: UInt32

  /// Only keys with a lease come back by themselves, so the loss of other keys counts only if nothing is left.
  func lacksServices(of earlier: ListSummary) -> Bool {
    !leased.isSuperset(of: earlier.leased) || (count == 0 && earlier.count > 0)
  }
}

extension ListSummary {
  init(_ entries: [KeyValue]) {
    var sum = CRC32C()
    for entry in entries { sum.update(entry.key + " \(entry.modRevision) \(entry.lease)\n".bytes) }
    let leased: [UInt32] = entries.filter { $0.lease != 0 }.map { CRC32C.of($0.key) }
    self.init(count: entries.count, leased: Set(leased), checksum: sum.value)
  }
}

extension ResponseHeader {
  /// The answer is at least as new as the cluster was at this time, in seconds since 1970.
  fileprivate func confirmedTime(now: Int64) -> Int64 { now - Int64(UInt32(clamping: staleSeconds)) }
}
