import Base
import Event
import HTTP
import Services
import Wire

/// The JSON gateway of a proxy that changes calls on their way: each call in JSON becomes a gRPC call, and passes as such.
final class JSONCalls: ServerStatus {
  private(set) var dispatcher: CallDispatcher!

  /// - Parameters:
  ///   - forwarding: gets the calls.
  ///   - pages: gets all other requests.
  init(_ forwarding: any Service, pages: any ExchangeHandler, loop: EventLoop) {
    let limit = Limits.Client.sendBytes
    dispatcher = CallDispatcher(
      services: [], others: forwarding, pages: pages, gateway: Gateway(messageLimit: limit), status: self,
      rights: nil, deferral: nil, metrics: CallMetrics(), loop: loop, options: .init(messageLimit: limit))
  }

  // Members tell clients about themselves in their replies.
  func refusal(of exchange: Exchange, _ method: Wire.Method) -> RPCStatus? { nil }
  var memberCount: Int { 1 }
  func header() -> ResponseHeader { ResponseHeader() }
}
