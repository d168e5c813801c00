import EtcdBase
import EtcdForwarding
import EtcdHTTP
import EtcdInternalClient
import EtcdWire

/// One `Watch` that tells equal requests when to read again.
///
/// It ends with its first event. A request that needs the changes from `startRevision` or later can therefore join at any time before that:
/// it may be woken for a change that it knows already, but misses none.
final class SharedWait: SharedCall {
  enum Ending {
    /// The revision of the last event; nil if the response was too long to be read.
    case changed(revision: Int64?)
    case compacted(revision: Int64)
    case refused(reason: String)
    /// The stream broke, or the watch was canceled for another reason.
    case interrupted
  }

  private(set) var startRevision: Int64
  /// Of the call; nil until it has been admitted.
  private(set) var head: CallHead?
  private var ending: Ending?
  /// The only request for which a refusal counts. A later carrier has the token of a read that may be long past.
  private weak var firstCarrier: KeyRead?

  private static let method: EtcdWire.Method = EtcdRPC.method("/etcdserverpb.Watch/Watch")

  init(_ key: Key?, for request: KeyRead, _ reads: KeyReads) {
    startRevision = request.startRevision
    firstCarrier = request
    super.init(key, reads)
    add(request)
  }

  func admits(startRevision: Int64) -> Bool {
    ending == nil && !requests.isEmpty && startRevision >= self.startRevision
  }

  func begin() {
    // The request that stays longest causes the fewest restarts.
    guard let carrier = requests.max(by: { $0.waitsUntil < $1.waitsUntil }) else { return }
    self.carrier = carrier
    startRevision = requests.reduce(.max) { min($0, $1.startRevision) }
    let range: RangeRequest = carrier.query.range
    let create = WatchCreateRequest(key: range.key, rangeEnd: range.rangeEnd, startRevision: startRevision)
    carrier.calls.call(Self.method, WatchRequest(requestUnion: .createRequest(create))) {
      [self] message throws(DecodeError) in
      guard isShort(message.count) else { return false }
      if let ending = Self.ending(of: try WatchResponse(decoding: message)) { end(ending) }
      return ending == nil
    } buffers: { [self] count in
      isShort(count)
    } done: { [self] _ in
      end(.interrupted)
    }
    head = carrier.calls.head ?? head
  }

  /// Only events make a response long. Their values are not needed, and thousands of copies would not fit into memory.
  private func isShort(_ byteCount: Int) -> Bool {
    if byteCount > Limits.KeyReads.watchResponseBytes { end(.changed(revision: nil)) }
    return ending == nil
  }

  private static func ending(of reply: WatchResponse) -> Ending? {
    if let event = reply.events.last { return .changed(revision: event.kv?.modRevision) }
    guard reply.canceled else { return nil }
    if reply.compactRevision > 0 { return .compacted(revision: reply.compactRevision) }
    return reply.created ? .refused(reason: reply.cancelReason) : .interrupted
  }

  private func end(_ ending: Ending) {
    guard self.ending == nil else { return }
    self.ending = ending
    reads.wake(self)
  }

  override func carrierLeft() {
    firstCarrier = nil
    if ending == nil { reads.wake(self) }
  }

  override func step() -> Bool {
    guard let ending else {
      if requests.isEmpty { reads.forget(self) } else if carrier == nil { begin() }
      return false
    }
    reads.forget(self)
    carrier.take()?.calls.cancel()
    return release(Limits.KeyReads.wakesPerStep) {
      $0.watchEnded(ending, watchedFrom: startRevision, wasCarrier: $0 === firstCarrier)
    }
  }
}
