import EtcdBase

// The rule for leaving a member: which connections the proxy closes, although their writes then fail with an unknown outcome.

extension EndpointTable {
  /// What is known about one connection, or about all of the TCP gateway's connections to an endpoint.
  struct Flow {
    var lastReceived: Instant
    /// Nil unless it has failed a challenge.
    var silentSince: Instant?
    var canBeChallenged: Bool = false
    var hasCalls: Bool = true
    var readySince: Instant = Instant(nanoseconds: 0)
    /// The leader has not heard from the member at its other end for an election timeout.
    var isLostByLeader: Bool = false
  }

  enum Departure: Equatable {
    /// The member is silent both for the proxy and for the leader, so there is no reason to wait.
    case lostByLeader
    /// The flow has failed a challenge, and an endpoint has done better since.
    case silent(since: Instant)
    /// The flow itself has shown no fault, but its endpoint is silent or leaderless.
    case withEndpoint
  }

  /// Returns the reason to close each flow, or nil to keep it.
  func departures(of flows: [Flow], to id: ID, at now: Instant) -> [Departure?] {
    let lost: [Flow] = flows.filter(\.isLostByLeader)
    let isLost: Bool =
      lost.contains { $0.silentSince != nil }
      && lost.allSatisfy { now - $0.lastReceived >= Limits.Upstream.silentTime }
    let isSilent: Bool =
      self[id]?.silentSince.map { since in
        isOutdone(.silent, since: since, until: now)
          && flows.allSatisfy { $0.lastReceived <= since || now - $0.lastReceived >= Limits.Upstream.quietTime }
      } ?? false
    // Only a probe shows that the member is still leaderless.
    let isLeaderless: Bool =
      self[id].map {
        $0.state == .leaderless && $0.confirmedAt == now && isOutdone(.leaderless, since: $0.since, until: now)
      } ?? false
    return flows.map { flow in
      if isLost, flow.isLostByLeader { return .lostByLeader }
      if let since = flow.silentSince, isOutdone(.silent, since: since, until: now) {
        return .silent(since: since)
      }
      let isDoubted: Bool = flow.silentSince != nil || !flow.canBeChallenged
      // A new connection starts calls of the proxy itself. Closing it for those would only open the next one.
      let holdsCalls: Bool = flow.hasCalls && now - flow.readySince >= Limits.Upstream.abandonTime
      return isSilent && isDoubted || isLeaderless && holdsCalls ? .withEndpoint : nil
    }
  }

  /// Being silent or leaderless is not enough: the member may only be paused, and during an election all are leaderless. So an endpoint must
  /// have done better for a while, which may be the same one on a new connection.
  private func isOutdone(_ state: EndpointHealth.State, since: Instant, until: Instant) -> Bool {
    if state == .silent, let limit = timings.silenceLimit, until - since >= limit { return true }
    return records.contains {
      $0.servesAll && (state == .silent ? $0.state.responds : $0.state == .healthy) && $0.confirmedAt > since
        && until - max(since, $0.since) >= Limits.Upstream.abandonTime
    }
  }
}
