import EtcdEvent
import EtcdHTTP
import EtcdMonitoring
import EtcdServices
import EtcdStateMachine
import EtcdTransport

extension Authorizer {
  /// The sender of a call that has not finished, as the console names it.
  func leaseClient(of call: ServerCall) -> LeaseClients.Client {
    let exchange: Exchange = call.exchange
    let connection: Connection? = exchange.connection?.owner as? Connection
    let user: String? = (try? credential(of: call))?.user
    let forwardedFor: String? = exchange.headers["x-forwarded-for"]
    // The certificate of a forwarded call is the proxy's.
    let certificate: String? = forwardedFor == nil ? exchange.connection?.certificateName : nil
    return LeaseClients.Client(
      name: user ?? call.forwardedUser ?? certificate ?? "",
      address: connection.map { $0.socket.peer.port == 0 ? "" : $0.socket.peer.description } ?? "",
      forwardedFor: forwardedFor ?? (exchange.headers.contains("via") ? "" : nil))
  }
}
