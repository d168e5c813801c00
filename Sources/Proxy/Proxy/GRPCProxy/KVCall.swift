import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdPolicy
import EtcdUpstream
import EtcdWire

/// A call of the KV service. Reads may be answered from the cache, and writes remove from it what they change.
///
/// The request is read whole, so a read can go to a second member: when the first goes away, or when it answers with an older
/// revision than a reply before (`--experimental-serializable-ordering`).
class KVCall: ForwardedCall {
  enum Kind { case range, rangeStream, put, deleteRange, txn }

  let kind: Kind
  private var didReceiveMessage = false
  private var isSerializable = false
  /// The keys that a write may change.
  private var writtenRanges: [KeyRange] = []
  /// nil: the reply may not be kept.
  private var caching: Caching?
  /// The beginning of the reply, held until the revision in it is known; nil from then on.
  private var held: Bytes? = []
  private var retryTimer: Timer?
  /// The highest revision that the proxy had seen when the call began.
  private let seenRevision: Int64

  /// How the reply is kept.
  private struct Caching {
    /// The client's own message.
    let request: Key
    let range: KeyRange
    var revision: Int64 = 0
    /// The reply's bytes so far; nil when they are not to be kept.
    var copy: Bytes?
  }

  init(_ exchange: Exchange, _ proxy: GRPCProxy, _ method: EtcdWire.Method, _ kind: Kind) {
    self.kind = kind
    seenRevision = proxy.newest
    super.init(exchange, proxy, method)
  }

  // MARK: The client

  final override var readsMessages: Bool { true }
  final override var awaitsBody: Bool { !didReceiveMessage && !isOver }

  final override func received(_ bytes: UnsafeRawBufferPointer) {
    awaitsBody ? super.received(bytes) : exchange.consumed(bytes.count)
  }

  final override func receive(message: UnsafeRawBufferPointer) throws(RPCStatus) {
    guard !didReceiveMessage else { return }
    didReceiveMessage = true
    exchange.noteHeld(requestBytes: message.count)
    guard !isOver else { return }
    try handle(message)
  }

  /// Goes on with a call whose message was read elsewhere.
  func begin(with message: UnsafeRawBufferPointer) {
    do throws(RPCStatus) { try receive(message: message) } catch { fail(error) }
  }

  override func requestEnded() {
    // As grpc-go: the stream ended where a message was due.
    if awaitsBody { fail(RPCStatus(.unknown, requests.wholeCount > 0 ? "unexpected EOF" : "EOF")) }
  }

  /// Handles the call's message.
  func handle(_ request: UnsafeRawBufferPointer) throws(RPCStatus) {
    switch kind {
    case .range:
      // Members judge each call with a token: rights may have changed since a reply was kept.
      if exchange.headers.namesCaller {
        isSerializable = try request.decoded(RangeRequest.self).serializable
      } else {
        let key = Key(Bytes(request))
        if let reply = proxy.cache.reply(to: key, at: proxy.loop.now, floor: proxy.orderingFloor) {
          return self.reply(reply)
        }
        try prepareCaching(try request.decoded(RangeRequest.self), key)
      }
    case .rangeStream where proxy.orderingFloor > 0:
      // The revision comes with the last chunk, too late to try another member. A linearizable read is never older. One
      // that names its revision needs no order.
      var range: RangeRequest = try request.decoded(RangeRequest.self)
      if range.revision <= 0 { range.serializable = false }
      proxy.namespace.into(&range)
      return start(with: .bytes(range.encoded().withUnsafeBytes { Bytes(framing: $0) }))
    case .rangeStream: break
    case .put: writtenRanges = [KeyRange(try request.decoded(PutRequest.self).key, [])]
    case .deleteRange:
      let delete = try request.decoded(DeleteRangeRequest.self)
      writtenRanges = [KeyRange(delete.key, delete.rangeEnd)]
    case .txn: writtenRanges = try request.decoded(TxnRequest.self).writtenRanges
    }
    start(with: .bytes(try framed(request)))
  }

  /// Answers with one message, without a member.
  final func reply(_ message: Bytes) { end { exchange.replyUnary(message) } }

  private func prepareCaching(_ request: RangeRequest, _ key: Key) throws(RPCStatus) {
    isSerializable = request.serializable
    // Reads at a revision are not kept: nothing would tell of that revision's compaction.
    guard request.serializable, request.revision <= 0 else { return }
    guard key.bytes.count <= Limits.GRPCProxy.trackedKeyBytes else { return proxy.cache.countMiss() }
    let range = KeyRange(request.key, request.rangeEnd)
    caching = Caching(request: key, range: range)
    proxy.invalidator.missed(range)
  }

  // MARK: The member

  final override var readsReplies: Bool { kind == .rangeStream || super.readsReplies }

  override func messagesBegan(_ call: Call) {
    if kind == .rangeStream {
      held = nil
      return super.messagesBegan(call)
    }
    held = []
    if let range = caching?.range { caching?.copy = proxy.cache.wants(range) ? [] : nil }
  }

  override func messagesReceived(_ bytes: UnsafeRawBufferPointer) {
    guard var start: Bytes = held else { return pass(bytes) }
    // The first piece nearly always has the revision, and is not copied then.
    if start.isEmpty { return readRevision(bytes) }
    start += bytes
    start.withUnsafeBytes { readRevision($0) }
  }

  /// Reads the revision at the reply's beginning. Nothing goes to the client before that.
  private func readRevision(_ start: UnsafeRawBufferPointer) {
    guard let call, start.count >= 5,
      let revision = ReplyHeader.revision(in: UnsafeRawBufferPointer(rebasing: start[5...]))
        ?? (start.startsWithWholeMessage ? 0 : nil)
    else { return held = Bytes(start) }
    if kind == .range, isSerializable, revision > 0, revision < proxy.orderingFloor { return readElsewhere() }
    if revision > 0, revision < min(seenRevision, proxy.newest), !isSerializable, kind != .txn {
      proxy.sawLower(revision)
    }
    proxy.saw(revision)
    for range in writtenRanges { proxy.cache.wrote(range, at: revision) }
    caching?.revision = revision
    held = nil
    sendHead(call, isWholeReply: false)
    pass(start)
  }

  /// This member lags behind an earlier reply. As etcd 3.4: clientv3/ordering/util.go, which goes through the endpoints several
  /// times and then gives up.
  private func readElsewhere() {
    passOverMember()
    let wanted: Int = max(Limits.GRPCProxy.readAttempts, 2 * proxy.members.pools.count)
    // The route itself gives up at its limit, with a text that would not tell why.
    guard attempts < min(wanted, Limits.HTTPProxy.attempts) else {
      return fail(
        RPCStatus(
          .unavailable,
          "etcdclient: no cluster members have a revision higher than the previously received revision"))
    }
    // The other endpoints get the read at once. After a round through all of them there is a pause.
    let pause: TimeSpan =
      attempts % max(1, proxy.members.pools.count) == 0 ? Limits.Client.retryInterval : .zero
    retryTimer = Timer(proxy.loop, after: pause) { [self] in
      retryTimer = nil
      if !isOver { sendToMember() }
    }
  }

  private func pass(_ bytes: UnsafeRawBufferPointer) {
    if let count = caching?.copy?.count {
      if count + bytes.count > Limits.GRPCProxy.cachedReplyBytes {
        caching?.copy = nil
      } else {
        caching?.copy?.append(contentsOf: bytes)
      }
    }
    super.messagesReceived(bytes)
  }

  override func sendReply(_ message: Bytes) {
    if kind == .rangeStream { proxy.saw(message.withUnsafeBytes(ReplyHeader.revision(inChunk:))) }
    if caching?.copy != nil { keep(message) }
    super.sendReply(message)
  }

  private func keep(_ reply: Bytes) {
    guard let caching = caching.take() else { return }
    proxy.cache.keep(reply, to: caching.request, caching.range, revision: caching.revision, at: proxy.loop.now)
  }

  override func replyEnded(_ call: Call) {
    if rewriting.reply == nil, let copy = caching?.copy, copy.count > 5, call.grpcStatus.code == 0 {
      keep(Bytes(copy[5...]))
    }
    // An error may follow the head instead of a message.
    if !exchange.didSendHead { sendHead(call, isWholeReply: false) }
    super.replyEnded(call)
  }
}

extension TxnRequest {
  /// The keys that either branch may change, with those of nested transactions.
  var writtenRanges: [KeyRange] {
    (success + failure).flatMap { operation -> [KeyRange] in
      switch operation.request {
      case .requestPut(let put)?: [KeyRange(put.key, [])]
      case .requestDeleteRange(let delete)?: [KeyRange(delete.key, delete.rangeEnd)]
      case .requestTxn(let inner)?: inner.writtenRanges
      case .requestRange?, nil: []
      }
    }
  }
}

/// The `ResponseHeader` that every reply of etcd begins with.
enum ReplyHeader {
  /// The revision in the first bytes of a reply; nil while the header is incomplete, 0 where there is none.
  static func revision(in bytes: UnsafeRawBufferPointer) -> Int64? {
    // Field 1, a message. Its length fits into one byte.
    guard let tag = bytes.first else { return nil }
    guard tag == 0x0A else { return 0 }
    guard bytes.count >= 2 else { return nil }
    let length = Int(bytes[1])
    guard length < 0x80 else { return 0 }
    guard bytes.count >= 2 + length else { return nil }
    return (try? ResponseHeader(decoding: UnsafeRawBufferPointer(rebasing: bytes[2..<2 + length])))?.revision
  }

  /// The revision in a `RangeStreamResponse`; 0 in all but the last one.
  static func revision(inChunk chunk: UnsafeRawBufferPointer) -> Int64 {
    var reader: WireReader = WireReader(chunk)
    guard (try? reader.tag()) == 0x0A, let reply: UnsafeRawBufferPointer = try? reader.raw() else { return 0 }
    return revision(in: reply) ?? 0
  }
}
