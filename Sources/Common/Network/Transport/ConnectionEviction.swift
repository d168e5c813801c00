import EtcdBase
import EtcdEvent
import EtcdHTTP

/// The order in which connections are closed for new ones: the smallest first.
package struct EvictionRank: Comparable {
  package enum Kind: Comparable {
    /// Has sent no handshake and no request for a while.
    case silent
    /// Has had requests, but none is open.
    case idle
    /// New: its first bytes may be about to arrive.
    case young
    /// Has open calls, on a port that is not for clients.
    case open
  }

  package let kind: Kind
  package let since: Instant

  package init(_ kind: Kind, since: Instant) {
    self.kind = kind
    self.since = since
  }

  /// For a connection that has not finished its handshake or its first request.
  package init(unfinishedSince since: Instant, _ now: Instant) {
    self.init(now - since >= Limits.Server.silentTime ? .silent : .young, since: since)
  }

  package static func < (a: EvictionRank, b: EvictionRank) -> Bool { (a.kind, a.since) < (b.kind, b.since) }
}

package protocol EvictableConnection: AnyObject {
  /// Nil while the connection is in use, or closed.
  func evictionRank(at now: Instant) -> EvictionRank?
  /// Closes the connection, whose client connects again when it needs to. Releases its budget at once, or when a thread has closed its socket.
  func evict()
}

/// Closes idle connections when a budget is used up, so that new clients can always connect.
package final class ConnectionEviction {
  private let loop: EventLoop
  private let connections: () -> [any EvictableConnection]
  /// Candidates from the last search, the next one last. One search serves several new connections.
  private var candidates: [(connection: any EvictableConnection, rank: EvictionRank)] = []
  /// The last search found connections so new that their first bytes may not be read yet: within a turn, the listener's event may
  /// come before theirs.
  private var foundNewConnection = false
  /// Limits evictions, because clients that reconnect at once would keep the loop busy.
  private var evictions: TokenBucket

  /// - Parameter connections: returns all connections that count in `budget`.
  package init(
    _ loop: EventLoop, _ budget: ConnectionBudget, _ connections: @escaping () -> [any EvictableConnection]
  ) {
    self.loop = loop
    self.connections = connections
    evictions = TokenBucket(
      burst: Limits.Server.evictionBurst, perSecond: Limits.Server.evictionsPerSecond, at: loop.now)
    budget.evictOne = { [unowned self] in
      if evictNext() || search() && evictNext() { return .done }
      return foundNewConnection ? .inNextTurn : .impossible
    }
  }

  /// Releases the candidates. Call at regular intervals.
  package func forget() { candidates = [] }

  private func search() -> Bool {
    let now = loop.now
    foundNewConnection = false
    var ranked: [(connection: any EvictableConnection, rank: EvictionRank)] = []
    for connection in connections() {
      guard let rank = connection.evictionRank(at: now) else { continue }
      if rank.kind == .young, rank.since >= loop.previousTurn {
        foundNewConnection = true
      } else {
        ranked.append((connection, rank))
      }
    }
    let count: Int = max(Limits.Server.evictionCandidates, ranked.count / Limits.Server.searchedPerEviction)
    candidates = ranked.sorted { $0.rank < $1.rank }.prefix(count).reversed()
    return !candidates.isEmpty
  }

  private func evictNext() -> Bool {
    while let (connection, rank) = candidates.popLast() {
      // It may have closed or become active since the search.
      guard connection.evictionRank(at: loop.now)?.since == rank.since else { continue }
      if rank.kind == .idle, !evictions.take(at: loop.now) { return false }
      connection.evict()
      return true
    }
    return false
  }
}
