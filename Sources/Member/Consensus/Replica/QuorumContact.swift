import EtcdBase

/// Tracks until when a quorum has responded to a leader's heartbeats.
struct QuorumContact {
  private(set) var time: Instant
  /// The latest response of each voter.
  private var responses: [(voter: UInt64, at: Instant)] = []

  init(since start: Instant) { time = start }

  /// Notes a response, which for the leader itself is a tick. Returns the amount by which `time` has advanced.
  mutating func note(_ member: UInt64, at now: Instant, voters: [UInt64]) -> TimeSpan {
    responses.removeAll { $0.voter == member || !voters.contains($0.voter) }
    if voters.contains(member) { responses.append((member, now)) }
    // The responses are in the order of their times.
    let quorum: Int = voters.count / 2 + 1
    guard responses.count >= quorum else { return .zero }
    let former: Instant = time
    time = max(time, responses[responses.count - quorum].at)
    return time - former
  }
}
