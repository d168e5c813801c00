import EtcdBase
import EtcdHTTP

/// A client's request that is not answered at once. It receives the rest of the request and produces the reply.
///
/// A class, not a protocol: finding it in the exchange then costs no dynamic cast to a protocol.
class PendingRequest {
  let exchange: Exchange

  init(_ exchange: Exchange) { self.exchange = exchange }

  /// Body bytes, valid during the call. `exchange.consumed` gives their window back.
  func received(_ bytes: UnsafeRawBufferPointer) { exchange.consumed(bytes.count) }
  func requestEnded() {}
  /// The client is gone, or the proxy ends the request.
  func cancel() {}
  /// `exchange.canSend` was false and is true again.
  func clientDrained() {}
  /// Nothing can happen before more of the request arrives, so it must arrive in time.
  var awaitsBody: Bool { true }
}

extension Exchange {
  /// Counts a request that the proxy holds in full until its reply, and that no flow-control window bounds. This may end the request,
  /// if its connection or all connections hold too much.
  func noteHeld(requestBytes count: Int) {
    if count > Limits.HTTPProxy.uncountedRequestBytes { noteKept(count) }
  }
}
