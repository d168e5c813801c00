import EtcdBase
import EtcdHTTP
import EtcdInterfaces
import EtcdMVCC
import EtcdReplica
import EtcdStateMachine
import EtcdWire

/// Handles the lease requests that Go members forward to their leader over HTTP. They retry after an error.
/// As etcd 3.4: lease/leasehttp/http.go.
struct PeerLeaseHandler {
  unowned let proposer: any Proposer
  unowned let status: any ReplicaStatus
  let state: StateMachine

  static let paths: [String] = ["/leases", "/leases/internal"]

  func handle(_ exchange: Exchange, _ body: Bytes) {
    guard status.isLeader else { return refuseAsFollower(exchange) }
    if exchange.path == "/leases" { renew(exchange, body) } else { timeToLive(exchange, body) }
  }

  private func renew(_ exchange: Exchange, _ body: Bytes) {
    guard let request = try? LeaseKeepAliveRequest(decoding: body) else { return refuseAsUnreadable(exchange) }
    proposer.ask([LeaseQuery(LeaseID(request.id), renews: true)]) { answers in
      guard let ttl = answers[0].renewedTTL else { return refuseAsFollower(exchange) }
      reply(exchange, ttl == 0 ? nil : LeaseKeepAliveResponse(id: request.id, ttl: ttl).encoded())
    }
  }

  private func timeToLive(_ exchange: Exchange, _ body: Bytes) {
    guard let request = (try? LeaseInternalRequest(decoding: body))?.leaseTimeToLiveRequest else {
      return refuseAsUnreadable(exchange)
    }
    let failed: () -> Void = { refuseAsFollower(exchange) }
    proposer.timeToLive(request, state, failed: failed) { reply(exchange, $0?.internalResponse) }
  }

  private func refuseAsFollower(_ exchange: Exchange) {
    PlainText.reply(exchange, 400, "not a primary lessor\n")
  }

  private func refuseAsUnreadable(_ exchange: Exchange) {
    PlainText.reply(exchange, 400, "error unmarshalling request\n")
  }

  private func reply(_ exchange: Exchange, _ message: Bytes?) {
    guard let message else { return PlainText.reply(exchange, 404, "lease not found\n") }
    exchange.respond(200, ["content-type": "application/protobuf"], body: message)
  }
}
