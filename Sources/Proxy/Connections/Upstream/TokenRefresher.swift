import EtcdBase
import EtcdEvent
import EtcdHTTP

/// Keeps the tokens that clients use from expiring at the members that do not get their requests.
///
/// Each member expires a simple token by the time of its last use at that member, and a proxy spreads a client's requests over all of
/// them. So shortly after a use, every member gets an empty transaction with the token, which needs neither a permission nor a quorum.
/// Pinning a token to one member would not survive a failover, and would end the load balancing for a busy client.
package final class TokenRefresher {
  /// Changes with each batch. A token needs to be noted only once in a round.
  package private(set) var round: Int = 1
  private let members: UpstreamMembers
  /// Oldest first.
  private var queue: [(token: String, client: String)] = []
  private var queued: Set<String> = []
  private var countByClient: [String: Int] = [:]
  private lazy var timer: Timer = Timer(members.loop) { [unowned self] in refreshNext() }

  package init(_ members: UpstreamMembers) { self.members = members }

  /// - Parameter client: the address from which the token came.
  package func noteUse(of token: String, by client: String) {
    if !timer.isRunning { timer.every(Limits.HTTPProxy.tokenRefreshInterval) }
    guard members.pools.count > 1, token.utf8.count <= Limits.HTTPProxy.simpleTokenBytes,
      queue.count < Limits.HTTPProxy.waitingTokens, !queued.contains(token),
      countByClient[client, default: 0] < Limits.HTTPProxy.waitingTokensPerClient
    else { return }
    queue.append((token, client))
    queued.insert(token)
    countByClient[client, default: 0] += 1
  }

  private func refreshNext() {
    round += 1
    guard !queue.isEmpty else { return timer.cancel() }
    let batch = Array(queue.prefix(Limits.HTTPProxy.refreshedTokens))
    queue.removeFirst(batch.count)
    let pools = members.availablePools.filter { !$0.refuses(.calls) }
    for (token, client) in batch {
      queued.remove(token)
      countByClient[client] = countByClient[client].flatMap { $0 > 1 ? $0 - 1 : nil }
      // A failure needs no handling, because the token's next use sends it again. A member waits for the Raft index in a token, which
      // may be invented.
      for pool in pools {
        MemberFetch("/etcdserverpb.KV/Txn", ["token": token], message: [], to: .pool(pool, .calls))
          .start(timeout: Limits.HTTPProxy.tokenRefreshInterval) { _ in }
      }
    }
    assert(
      queued.count == queue.count && countByClient.values.reduce(0, +) == queue.count, "tokens are miscounted")
  }
}
