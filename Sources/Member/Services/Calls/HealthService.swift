import EtcdBase
import EtcdHTTP
import EtcdWire

/// grpc.health.v1. As etcd 3.5: etcdserver/api/v3rpc/health.go, which uses grpc-go's server.
package final class HealthService: Service {
  package static let name = "grpc.health.v1.Health"

  /// What clients are told. They go to other members while this is false.
  private var isServing = true
  /// Open Watch calls for all services together. They are told of each change.
  private var watching: [ServerCall] = []
  private let isLeader: () -> Bool

  /// - Parameter isLeader: proxies are told this, so that they can send writes to the leader.
  package init(isLeader: @escaping () -> Bool = { false }) { self.isLeader = isLeader }

  /// Returns true if this changes anything.
  package func set(isServing: Bool) -> Bool {
    guard isServing != self.isServing else { return false }
    self.isServing = isServing
    for call in watching { call.send(reply) }
    return true
  }

  private var reply: HealthCheckResponse { HealthCheckResponse(status: isServing ? .serving : .notServing) }

  package func receive(_ message: ByteSpan, for call: ServerCall) throws(RPCStatus) {
    if call.method.name == "List" {
      return call.reply(HealthListResponse(statuses: [ServiceHealth(health: reply)]))
    }
    let request = try decode(HealthCheckRequest.self, message)
    if call.method.name == "Watch" { return watch(request.service, call) }
    guard request.service.isEmpty else { throw RPCStatus(.notFound, "unknown service") }
    if isLeader(), call.exchange.headers.contains(History.checkField) {
      call.exchange.replyFields.add(History.leaderField, "true")
    }
    call.reply(reply)
  }

  /// The stream of an unknown service stays open too, as in grpc-go.
  private func watch(_ service: String, _ call: ServerCall) {
    guard service.isEmpty else { return call.send(HealthCheckResponse(status: .serviceUnknown)) }
    if !watching.contains(where: { $0 === call }) { watching.append(call) }
    call.send(reply)
  }

  package func cancelled(_ call: ServerCall) { watching.removeAll { $0 === call } }
}
