import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdProxyHistory

/// Finds out the identity behind a connection of a pool. A process never changes its history, so one check before the first request
/// covers all requests on the connection.
///
/// Go members have no HTTP/1.1 endpoint that always names the cluster ID. For such a connection, the check therefore asks on an
/// HTTP/2 connection beside it. Both are open to the same port at that time, so both lead to the same process.
final class ConnectionCheck: UpstreamWaiter {
  private let pool: ConnectionPool
  private var probe: IdentityProbe?
  private var steps: [IdentityProbe.Step]
  private var finding: IdentityProbe.Finding = IdentityProbe.Finding()
  /// Set while the check waits for HTTP/2 on behalf of an HTTP/1.1 connection.
  private var isBorrowing: Bool = false
  private var done: ((IdentityProbe.Finding?) -> Void)?

  /// Checks a new connection. Calls `done` once, with nil if the connection was lost.
  init(_ connection: UpstreamConnection, _ done: @escaping (IdentityProbe.Finding?) -> Void) {
    (pool, self.done) = (connection.pool, done)
    steps = [.watch, .status]
    ask(connection, connection.lane.isHTTP2 ? [.page] + steps : [.page]) {
      [weak self, lane = connection.lane] found in
      guard let self, let found, !found.isFromPage, !lane.isHTTP2 else { return self?.finish(found) ?? () }
      (finding, isBorrowing) = (found, true)
      pool.connect(self, .check)
    }
  }

  /// Repeats `GET /history` on any connection of the pool.
  init(again pool: ConnectionPool, _ done: @escaping (IdentityProbe.Finding?) -> Void) {
    (self.pool, self.done) = (pool, done)
    steps = [.page]
    pool.connect(self, pool.acceptsCalls ? .calls : .http1, isReserved: true)
  }

  func cancel() {
    done = nil
    probe.take()?.cancel()
    pool.leave(self)
  }

  private func ask(
    _ connection: UpstreamConnection, _ steps: [IdentityProbe.Step],
    _ done: @escaping (IdentityProbe.Finding?) -> Void
  ) {
    let open: IdentityProbe.Open = { [unowned connection] method, fields, handler in
      guard let method else { return connection.get(History.path, fields, handler) }
      return connection.openMarked(method, handler)
    }
    // Posted: the connection is still at work.
    probe = IdentityProbe(steps, open: open) { [loop = connection.loop] found in loop.post { done(found) } }
  }

  private func finish(_ found: IdentityProbe.Finding?) { done.take()?(found) }

  func connected(_ connection: UpstreamConnection) {
    guard done != nil else { return }
    ask(connection, steps) { [weak self] in self?.answered($0) }
  }

  func couldNotConnect(_ reason: String) { answered(nil) }

  private func answered(_ found: IdentityProbe.Finding?) {
    guard isBorrowing else { return finish(found) }
    // An endpoint that does not speak gRPC has no identity. If its process has ended instead, so has the HTTP/1.1 connection.
    finding.identity = found?.identity ?? ClusterIdentity()
    finish(finding)
  }

  func noConnection(limit: Int) { finish(nil) }
}
