import EtcdBase

/// Detects that this leader sends its heartbeats late. A slow loop or disk can cost it the leadership.
/// As etcd 3.4: pkg/contention/contention.go, and etcdserver/raft.go, processMessages.
struct HeartbeatMonitor {
  /// Twice the heartbeat interval.
  private let expected: TimeSpan
  private var last: [UInt64: Instant] = [:]

  init(interval: TimeSpan) { expected = interval * 2 }

  /// Records a heartbeat to a member. Returns how late it is; nil if it is in time.
  mutating func sent(to member: UInt64, at now: Instant) -> TimeSpan? {
    let former = last.updateValue(now, forKey: member)
    guard let former, now - former > expected else { return nil }
    return now - former - expected
  }

  /// Call when the leader changes: the times of an earlier term say nothing about the next one.
  mutating func reset() { last.removeAll(keepingCapacity: true) }
}
