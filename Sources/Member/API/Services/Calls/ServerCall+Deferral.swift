import EtcdBase
import EtcdWire

/// The request messages of a call that wait for a read index. Later messages and the end of the requests wait behind them.
final class DeferredRequests {
  var messages: ArraySlice<Bytes> = []
  var isWaiting: Bool = false
  var hasEnded: Bool = false
}

extension ServerCall {
  /// Puts back the message that is being delivered, until `resume`. Returns the number of messages that are waiting now.
  package func pause(at message: UnsafeRawBufferPointer) -> Int {
    let requests: DeferredRequests = deferred ?? DeferredRequests()
    deferred = requests
    requests.isWaiting = true
    requests.messages.insert(Bytes(message), at: requests.messages.startIndex)
    hold(Limits.Request.deferredMessageBytes + message.count)
    return requests.messages.count
  }

  /// Delivers the waiting messages. The first `confirmed` of them arrived before the read index was requested.
  package func resume(confirmed: Int) {
    guard let requests = deferred else { return }
    requests.isWaiting = false
    var left: Int = confirmed
    while !isFinished, !requests.isWaiting, let message = requests.messages.popFirst() {
      hold(-(Limits.Request.deferredMessageBytes + message.count))
      isConfirmed = left > 0
      left -= 1
      message.withUnsafeBytes { owner.deliver($0, self) }
    }
    if method.kind.streamsRequests { isConfirmed = false }
    guard !isFinished, !requests.isWaiting, deferred.take()?.hasEnded == true else { return }
    service.requestsEnded(self)
  }

  func enqueue(_ message: UnsafeRawBufferPointer, in requests: DeferredRequests) {
    requests.messages.append(Bytes(message))
    hold(Limits.Request.deferredMessageBytes + message.count)
  }

  /// The client has sent its last message.
  func endRequests() {
    if let deferred { deferred.hasEnded = true } else { service.requestsEnded(self) }
  }
}
