import EtcdBase
import EtcdHTTP
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdWire

extension Authorizer {
  /// True if the user of the request's token or certificate may read these keys. Otherwise the request gets its refusal.
  package func admitsReader(_ request: PageRequest, key: Bytes, rangeEnd: Bytes) -> Bool {
    guard isEnabled else { return true }
    let exchange: Exchange = request.exchange
    do throws(RPCStatus) {
      guard let user: Credential = try reader(of: exchange) else {
        PlainText.reply(exchange, 401, "authentication is on: needs a token\n")
        return false
      }
      try stateMachine.auth.checkRead(user, key: key, rangeEnd: rangeEnd)
    } catch {
      PlainText.reply(exchange, 403, "\(error.message)\n")
      return false
    }
    return true
  }

  private func reader(of exchange: Exchange) throws(RPCStatus) -> Credential? {
    if let token = exchange.headers["authorization"] { return credential(ofToken: token, for: exchange) }
    return try credential(ofCertified: certificateUsers.identity(ofJSON: exchange))
  }
}
