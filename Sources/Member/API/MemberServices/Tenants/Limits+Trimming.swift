import EtcdBase

extension Limits {
  /// How a store with tenants gives up history to stay within its quota. Percentages are of the quota.
  package enum Trimming {
    /// The leader begins with a write that arrives here. The rest of the quota takes the writes that arrive during the compaction.
    static var leaderPercent: Int64 { 95 }
    /// Other members begin later, so they act only if the leader has a larger quota.
    static var followerPercent: Int64 { 98 }
    /// Each compaction visits every key, so it should free a good part of the quota.
    static var goalPercent: Int64 { 65 }
    /// With less history than this, the store is full of current keys.
    static var leastPercent: Int64 { 1 }
    /// The revisions and the header of a stored row.
    static var rowOverheadBytes: Int { 48 }
    /// Rows read in one slice: about a millisecond, and more than a turn usually writes.
    static var sliceRows: Int { 1_024 }
    /// The pause after a failed compaction, and between two searches for tenants.
    static var retryTime: TimeSpan { .seconds(1) }
    /// Writes that wait for space, by their cost. Further ones are refused as too many requests.
    package static var waitingBytes: Int { 128 << 20 }
  }
}
