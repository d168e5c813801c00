import EtcdBase
import EtcdHTTP
import EtcdStateMachine
import EtcdTelemetry
import EtcdWire

extension Authorizer {
  /// True if the user of the request's token may read these keys. Otherwise the request gets its refusal.
  package func admitsReader(_ request: PageRequest, key: Bytes, rangeEnd: Bytes) -> Bool {
    guard isEnabled else { return true }
    let exchange: Exchange = request.exchange
    guard let token: String = exchange.headers["authorization"],
      let user: Credential = credential(ofToken: token, for: exchange)
    else {
      PlainText.reply(exchange, 401, "authentication is on: needs a token\n")
      return false
    }
    do throws(RPCStatus) { try stateMachine.auth.checkRead(user, key: key, rangeEnd: rangeEnd) } catch {
      PlainText.reply(exchange, 403, "\(error.message)\n")
      return false
    }
    return true
  }
}
