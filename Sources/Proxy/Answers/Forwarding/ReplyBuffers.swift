import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTelemetry
import EtcdWire

/// Admits the large replies that the proxy must buffer whole, so that they stay well within the memory limit of all connections.
///
/// A reply that does not fit waits at its member, behind a closed flow-control window. A client, which is a tenant or else a connection,
/// may fill only a part of the space. If several clients fill all of it and do not read, the one that holds the most loses a reply.
final class ReplyBuffers {
  private struct Buffer {
    /// It ends when the whole reply has arrived, but the memory is in use until the exchange closes.
    weak var request: ForwardedRequest?
    let exchange: Exchange
    let client: ObjectIdentifier
    let byteCount: Int
    /// When it began to wait. After its admission, the last time at which the reply was not waiting for its client.
    var since: Instant
  }

  private let loop: EventLoop
  private let log: Log
  private var admitted: [Buffer] = []
  /// In the order of their arrival.
  private var waiting: [Buffer] = []
  private var bytesByClient: [ObjectIdentifier: Int] = [:]
  private var totalBytes: Int = 0
  private var timer: Timer?

  init(_ loop: EventLoop, _ log: Log) {
    self.loop = loop
    self.log = log
  }

  /// Calls the request's `bufferGranted`, now or later, or fails it.
  func reserve(_ byteCount: Int, for request: ForwardedRequest) {
    guard let client = request.exchange.client else { return }
    waiting.append(
      Buffer(
        request: request, exchange: request.exchange, client: client, byteCount: byteCount, since: loop.now))
    if waiting.count == 1 { review() }
  }

  private func review() {
    for index in admitted.indices.reversed() {
      let exchange = admitted[index].exchange
      if !exchange.isAnswered, exchange.canSend { admitted[index].since = loop.now }
      if exchange.isClosed { release(at: index) }
    }
    // Short replies must not overtake a long one forever.
    var isFull = false
    for buffer in exchange(&waiting, with: []) where !buffer.exchange.isClosed {
      let held = bytesByClient[buffer.client] ?? 0
      if held < Limits.ReplyBuffers.clientBytes, !isFull {
        if makeRoom(for: buffer, ofClientHolding: held) {
          admit(buffer)
          continue
        }
        isFull = held == 0
      }
      if loop.now - buffer.since < Limits.ReplyBuffers.waitTime {
        waiting.append(buffer)
      } else {
        buffer.request?.dropReply(Self.noRoom)
      }
    }
    timer = nil
    if admitted.isEmpty, waiting.isEmpty { return }
    let pause = waiting.isEmpty ? Limits.ReplyBuffers.idleReviewTime : Limits.ReplyBuffers.reviewTime
    timer = Timer(loop, after: pause) { [weak self] in self?.review() }
  }

  private func makeRoom(for buffer: Buffer, ofClientHolding ownBytes: Int) -> Bool {
    func held(_ index: Int) -> Int { bytesByClient[admitted[index].client] ?? 0 }
    while totalBytes > 0, totalBytes + buffer.byteCount > Limits.ReplyBuffers.totalBytes {
      let unread = admitted.indices.filter { loop.now - admitted[$0].since > Limits.ReplyBuffers.readTime }
      guard let index = unread.max(by: { held($0) < held($1) }),
        ownBytes == 0 || held(index) > ownBytes + buffer.byteCount
      else { return false }
      let (exchange, address) = (admitted[index].exchange, admitted[index].exchange.clientAddress)
      log.paced(by: address)?(
        .warning, "aborted an unread response to \(address), whose client held \(held(index)) buffered bytes")
      release(at: index)
      exchange.abortToFreeMemory()
    }
    return true
  }

  private func admit(_ buffer: Buffer) {
    admitted.append(buffer)
    admitted[admitted.count - 1].since = loop.now
    totalBytes += buffer.byteCount
    bytesByClient[buffer.client, default: 0] += buffer.byteCount
    buffer.request?.bufferGranted()
  }

  private func release(at index: Int) {
    let buffer = admitted.remove(at: index)
    let rest = (bytesByClient[buffer.client] ?? 0) - buffer.byteCount
    bytesByClient[buffer.client] = rest > 0 ? rest : nil
    totalBytes -= buffer.byteCount
  }

  private static let noRoom: RPCStatus = RPCStatus(
    .resourceExhausted,
    "etcdproxy: the request was executed, but its response cannot be buffered until earlier responses are read")
}
