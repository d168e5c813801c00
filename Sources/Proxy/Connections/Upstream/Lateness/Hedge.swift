import EtcdBase
import EtcdHTTP

/// A copy of a read at a second member. If it fails, the read simply goes on waiting for the first.
final class Hedge: UpstreamWaiter, CallHandler {
  let pool: ConnectionPool
  /// Nil once the hedge has been canceled, or has won.
  private var route: MemberRoute?
  private var connection: UpstreamConnection?
  private var call: Call?

  init(for route: MemberRoute, at pool: ConnectionPool) { (self.route, self.pool) = (route, pool) }

  func cancel() {
    if connection == nil { pool.leave(self) }
    route = nil
    call.take()?.cancel()
  }

  func connected(_ connection: UpstreamConnection) {
    self.connection = connection
    guard let request = route?.request, connection.admits(request) else { return connection.returnUnused() }
    call = request.openCopy(on: connection, self)
  }

  func couldNotConnect(_ health: EndpointHealth) {}
  func noConnection(limit: Int) {}

  func callBegan(_ call: Call) {
    // An error may be this member's own, such as a missing leader. A gRPC error has no body, and v2 reports a missing key with its index.
    let isAnswer: Bool =
      call.status == 200 && !call.headers.contains("grpc-status")
      || call.status == 404 && call.headers.contains("x-etcd-index")
    guard isAnswer, let connection, let route = route.take() else { return cancel() }
    self.call = nil
    route.hedgeWon(call, on: connection)
  }

  func callBody(_ call: Call, _ bytes: ByteSpan) { call.consumed(bytes.count) }
  func callEnded(_ call: Call) { self.call = nil }
  func callFailed(_ call: Call, _ failure: CallFailure) { self.call = nil }
}
