import EtcdBase
import EtcdWire

/// The request messages of a call that wait for a read index. Later messages and the end of the requests wait behind them.
final class DeferredRequests {
  var messages: ArraySlice<Bytes> = []
  /// Counted for the connection, but not in `heldBytes`, which belongs to the service.
  var byteCount: Int = 0
  var isWaiting: Bool = false
  var hasEnded: Bool = false
}

extension ServerCall {
  /// Puts back the message that is being delivered, until `resume`. Returns the number of messages that are waiting now.
  package func pause(at message: ByteSpan) -> Int {
    let requests: DeferredRequests = deferred ?? DeferredRequests()
    deferred = requests
    requests.isWaiting = true
    requests.messages.insert(Bytes(message), at: requests.messages.startIndex)
    count(message.count, sign: 1)
    return requests.messages.count
  }

  /// Delivers the waiting messages. The first `confirmed` of them arrived before the read index was requested.
  package func resume(confirmed: Int) {
    guard let requests = deferred else { return }
    requests.isWaiting = false
    var left: Int = confirmed
    while !isFinished, !requests.isWaiting, let message = requests.messages.popFirst() {
      count(message.count, sign: -1)
      isConfirmed = left > 0
      left -= 1
      message.withSpan { owner.deliver($0, self) }
    }
    if method.kind.streamsRequests { isConfirmed = false }
    guard !isFinished, !requests.isWaiting, deferred.take()?.hasEnded == true else { return }
    service.requestsEnded(self)
  }

  func enqueue(_ message: ByteSpan, in requests: DeferredRequests) {
    requests.messages.append(Bytes(message))
    count(message.count, sign: 1)
  }

  private func count(_ messageBytes: Int, sign: Int) {
    deferred?.byteCount += sign * (Limits.Request.deferredMessageBytes + messageBytes)
    hold(0)
  }

  /// The client has sent its last message.
  func endRequests() {
    if let deferred { deferred.hasEnded = true } else { service.requestsEnded(self) }
  }
}
