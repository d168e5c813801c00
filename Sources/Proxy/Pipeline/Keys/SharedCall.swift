import EtcdBase
import EtcdForwarding
import EtcdHTTP

/// One `Range` or `Watch` call for all requests with the same query and the same credentials.
///
/// The call runs on the exchange of one of these requests, its *carrier*, and passes every stage as if that request were alone. If the carrier
/// leaves, the call begins again with another one.
class SharedCall {
  /// Nil if no other request may join.
  final let key: Key?
  /// It lists the requests, which own this call.
  final unowned let reads: KeyReads
  final private(set) var requests: [KeyRead] = []
  final var carrier: KeyRead?

  init(_ key: Key?, _ reads: KeyReads) {
    self.key = key
    self.reads = reads
  }

  final func add(_ request: KeyRead) {
    assert(request.seat == nil)
    request.seat = (self, requests.count)
    requests.append(request)
  }

  final func remove(_ request: KeyRead) {
    guard let (call, index) = request.seat.take() else { return }
    assert(call === self && requests[index] === request)
    let last: KeyRead = requests.removeLast()
    if last !== request {
      requests[index] = last
      last.seat?.index = index
    }
    guard carrier === request else { return }
    carrier = nil
    request.calls.cancel()
    carrierLeft()
  }

  /// Takes up to `count` requests out, and passes each to `finish`. Returns true if others remain.
  final func release(_ count: Int, to finish: (KeyRead) -> Void) -> Bool {
    for _ in 0..<count {
      guard let request = requests.last else { break }
      remove(request)
      finish(request)
    }
    return !requests.isEmpty
  }

  func carrierLeft() {}

  /// Does a part of what follows the call, as deferred work. Returns true if more remains.
  func step() -> Bool { false }
}
