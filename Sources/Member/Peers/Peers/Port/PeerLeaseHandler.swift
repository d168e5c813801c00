import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMVCC
import EtcdStateMachine
import EtcdWire

/// Handles lease requests that other members forward to the leader for their clients.
/// As etcd 3.4: lease/leasehttp/http.go.
struct PeerLeaseHandler {
  unowned let proposer: any Proposer
  let state: StateMachine
  let loop: EventLoop

  static let paths: [String] = ["/leases", "/leases/internal", LeaseBatch.path]

  func handle(_ exchange: Exchange, _ body: Bytes) {
    guard state.lessor.isPrimary else { return refuseAsFollower(exchange) }
    switch exchange.path {
    case "/leases": renew(exchange, body)
    case LeaseBatch.path: renewBatch(exchange, body)
    default: timeToLive(exchange, body)
    }
  }

  private func renew(_ exchange: Exchange, _ body: Bytes) {
    guard let request = try? LeaseKeepAliveRequest(decoding: body) else { return refuseAsUnreadable(exchange) }
    proposer.renewOnceConfirmed([request.id]) { ttls in
      guard let ttl = ttls?.first else { return refuseAsFollower(exchange) }
      reply(exchange, ttl == 0 ? nil : LeaseKeepAliveResponse(id: request.id, ttl: ttl).encoded())
    }
  }

  private func renewBatch(_ exchange: Exchange, _ body: Bytes) {
    guard let leases = LeaseBatch.decode(body) else { return refuseAsUnreadable(exchange) }
    proposer.renewOnceConfirmed(leases) { ttls in
      guard let ttls else { return refuseAsFollower(exchange) }
      exchange.respond(200, ["content-type": "application/octet-stream"], body: LeaseBatch.encode(ttls))
    }
  }

  private func timeToLive(_ exchange: Exchange, _ body: Bytes) {
    guard let request = (try? LeaseInternalRequest(decoding: body))?.leaseTimeToLiveRequest else {
      return refuseAsUnreadable(exchange)
    }
    // Everything committed so far must be applied first: a key may just have been attached.
    proposer.whenAppliedSoFar { isApplied in
      guard isApplied else {
        return PlainText.reply(exchange, 408, "waiting for node to catch up its applied index has timed out\n")
      }
      let failed: () -> Void = { refuseAsFollower(exchange) }
      proposer.timeToLive(request, state, loop, failed: failed) { lease in
        reply(exchange, lease?.internalResponse)
      }
    }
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
