import EtcdBase

/// Handles the requests of a listener's connections. Calls come from `receive`, `flush`, `tick` and `connectionLost`. The handler
/// may reply during the call or later.
package protocol ExchangeHandler: AnyObject {
  /// The head is complete. Body bytes may follow unless `didReceiveAll` is set.
  func requestBegan(_ exchange: Exchange)
  /// Body bytes, valid during the call only. Call `exchange.consumed` to reopen their flow-control window; otherwise the body
  /// stalls after `Limits.HTTP2.streamWindowBytes`.
  func requestBody(_ exchange: Exchange, _ bytes: ByteSpan)
  /// The request is complete (trailers, if any, are in `exchange.trailers`).
  func requestEnded(_ exchange: Exchange)
  /// The client or the connection went away before the reply was finished. The last call for this exchange.
  func requestCancelled(_ exchange: Exchange)
  /// More may be sent. Comes only after `canSend` was false.
  func exchangeDrained(_ exchange: Exchange)
  /// True if the handler can do nothing until more of the body arrives. False for streams that may pause.
  func awaitsBody(_ exchange: Exchange) -> Bool
  /// The body did not arrive in time. Reply, so that the exchange ends.
  func requestStalled(_ exchange: Exchange)
  /// True if the reply waits for an event that may never happen.
  func waitsForEvents(_ exchange: Exchange) -> Bool
}

extension ExchangeHandler {
  package func awaitsBody(_ exchange: Exchange) -> Bool { !exchange.isGRPC }
  package func requestStalled(_ exchange: Exchange) { exchange.respond(408) }
  package func waitsForEvents(_ exchange: Exchange) -> Bool { false }
}

/// Shared by all connections of one kind: the handler, the settings, and pooled memory.
package final class ServerContext {
  package let handler: any ExchangeHandler
  /// `--max-concurrent-streams`.
  package var maxConcurrentStreams: UInt32 = Limits.HTTP2.concurrentStreams
  /// `--grpc-keepalive-min-time`.
  package var pingPolicy = PingPolicy()
  /// `--grpc-keepalive-interval` and `--grpc-keepalive-timeout`.
  package var keepalive = Keepalive(interval: .seconds(7200), timeout: .seconds(20))
  /// Counts the bytes that connections hold in memory. Several contexts may share it.
  package var budget = ByteBudget()
  /// The time allowed for the first request's head, and for the rest of any head that has begun.
  package var headTime = Limits.Server.handshakeTime
  /// The `Date` field of replies; empty for none. Set with `setDate` once a second.
  package private(set) var date = Bytes()

  private var spares: SpareStreams<Exchange> = SpareStreams(limit: Limits.Server.pooledExchanges)

  package init(handler: any ExchangeHandler) { self.handler = handler }

  package func setDate(unixSeconds: Int64) { date = HTTPDate.text(unixSeconds: unixSeconds).bytes }

  func openExchange(_ connection: ServerConnection) -> Exchange {
    let exchange = spares.take() ?? Exchange()
    exchange.reset()
    exchange.server = connection
    return exchange
  }

  /// Closes an exchange and keeps it for reuse.
  func close(_ exchange: Exchange) {
    exchange.isClosed = true
    exchange.server?.reportEnd(of: exchange)
    exchange.server = nil
    exchange.userData = nil
    if exchange.headers.listBytes > Limits.Server.pooledHeaderBytes { exchange.headers = HeaderList() }
    spares.keep(exchange)
  }
}

/// Dates as HTTP writes them.
package enum HTTPDate {
  private static let days = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"]
  package static let months = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
  ]

  /// `Mon, 02 Jan 2006 15:04:05 GMT`.
  package static func text(unixSeconds: Int64) -> String {
    let time = CivilTime(unixSeconds: Int(unixSeconds))
    var out = "\(days[time.date.weekday]), ".bytes
    out.append(digits: time.date.day, width: 2)
    out += " \(months[time.date.month - 1]) \(time.date.year) ".utf8
    time.appendClock(to: &out)
    out += " GMT".utf8
    return String(utf8: out)
  }
}
