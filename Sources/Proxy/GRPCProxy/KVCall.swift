import Base
import Client
import Event
import HTTP
import Wire

/// A call of the KV service. Reads may be answered from the cache, and writes remove from it what they change.
///
/// The request is read whole, so a read can go to a second member: when the first goes away, or when it answers with an older
/// revision than a reply before (`--experimental-serializable-ordering`).
class KVCall: ForwardedCall {
  enum Kind { case range, put, deleteRange, txn, other }

  unowned let proxy: GRPCProxy
  let kind: Kind
  private var requests: GRPCDeframer
  private(set) var didReceiveMessage = false
  /// The message as the member receives it.
  private var message = Bytes()
  private var isSerializable = false
  /// The keys that a write may change.
  private var writtenRanges: [RequestRange] = []
  /// nil: the reply may not be kept.
  private var caching: Caching?
  /// The beginning of the reply, held until the revision in it is known; nil from then on.
  private var held: Bytes? = []
  private var retryTimer: Timer?

  /// How the reply is kept.
  private struct Caching {
    /// The client's own message.
    let request: Key
    let range: RequestRange
    var revision: Int64 = 0
    /// The reply's bytes so far; nil when they are not to be kept.
    var copy: Bytes?
  }

  init(_ exchange: Exchange, _ proxy: GRPCProxy, _ method: Wire.Method, _ kind: Kind, _ rewriting: Rewriting) {
    self.proxy = proxy
    self.kind = kind
    requests = GRPCDeframer(limit: proxy.pool.limits.send, request: exchange)
    super.init(exchange, proxy.pool, path: method.path, limits: proxy.pool.limits, rewriting)
  }

  // MARK: The client

  override var awaitsBody: Bool { !didReceiveMessage && !isOver }

  override func received(_ bytes: UnsafeRawBufferPointer) {
    guard awaitsBody else { return exchange.consumed(bytes.count) }
    do throws(GRPC.Fault) {
      var refusal: RPCStatus?
      try requests.receive(bytes) { message in
        guard awaitsBody, refusal == nil else { return }
        didReceiveMessage = true
        do throws(RPCStatus) { try handle(message) } catch { refusal = error }
      }
      if let refusal { return fail(refusal) }
    } catch { return fail(RPCStatus(error)) }
    exchange.noteGathered(requests.partialCount)
    exchange.consumed(bytes.count)
  }

  /// Goes on with a call whose message was read elsewhere.
  func begin(with message: UnsafeRawBufferPointer) {
    didReceiveMessage = true
    do throws(RPCStatus) { try handle(message) } catch { fail(error) }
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
    case .put: writtenRanges = [RequestRange(try request.decoded(PutRequest.self).key, [])]
    case .deleteRange:
      let delete = try request.decoded(DeleteRangeRequest.self)
      writtenRanges = [RequestRange(delete.key, delete.rangeEnd)]
    case .txn: writtenRanges = try request.decoded(TxnRequest.self).writtenRanges
    case .other: break
    }
    message =
      try rewriting.request.map { (rewrite) throws(RPCStatus) in try rewrite(request) } ?? Bytes(request)
    sendToMember()
  }

  private func prepareCaching(_ request: RangeRequest, _ key: Key) throws(RPCStatus) {
    isSerializable = request.serializable
    // Reads at a revision are not kept: nothing would tell of that revision's compaction.
    guard request.serializable, request.revision <= 0 else { return }
    let range = RequestRange(request.key, request.rangeEnd)
    caching = Caching(request: key, range: range)
    proxy.missed(range)
  }

  // MARK: The member

  override func sendRequest(_ call: Call) {
    held = []
    if let range = caching?.range { caching?.copy = proxy.cache.wants(range) ? [] : nil }
    call.sendMessage(message)
    call.finish()
  }

  override func replyReceived(_ bytes: UnsafeRawBufferPointer) {
    guard held != nil else { return pass(bytes) }
    held?.append(contentsOf: bytes)
    readRevision()
  }

  /// Reads the revision at the reply's beginning. Nothing goes to the client before that.
  private func readRevision() {
    guard let held, held.count >= 5 else { return }
    let length = 5 + held[1..<5].reduce(0) { $0 << 8 | Int($1) }
    guard let revision = ReplyHeader.revision(in: held[5...]) ?? (held.count >= length ? 0 : nil) else {
      return
    }
    if kind == .range, isSerializable, revision > 0, revision < proxy.orderingFloor { return readElsewhere() }
    proxy.saw(revision)
    for range in writtenRanges { proxy.cache.wrote(range, at: revision) }
    caching?.revision = revision
    self.held = nil
    held.withUnsafeBytes { pass($0) }
  }

  /// This member lags behind an earlier reply. As etcd 3.4: clientv3/ordering/util.go, which goes through the endpoints several
  /// times and then gives up.
  private func readElsewhere() {
    dropMemberCall()
    guard attempts < max(Limits.GRPCProxy.readAttempts, 2 * pool.balancer.endpointCount) else {
      return fail(
        RPCStatus(
          .unavailable,
          "etcdclient: no cluster members have a revision higher than the previously received revision"))
    }
    let timer = Timer(proxy.loop) { [self] in
      retryTimer = nil
      if !isOver { sendToMember() }
    }
    // The other endpoints get the read at once. After a round through all of them there is a pause.
    timer.once(after: attempts % max(1, pool.balancer.endpointCount) == 0 ? Limits.Client.retryInterval : .zero)
    retryTimer = timer
  }

  private func pass(_ bytes: UnsafeRawBufferPointer) {
    if let count = caching?.copy?.count {
      if count + bytes.count > Limits.GRPCProxy.cachedReplyBytes {
        caching?.copy = nil
      } else {
        caching?.copy?.append(contentsOf: bytes)
      }
    }
    forwardReply(bytes)
  }

  override func sendReply(_ message: Bytes) {
    if caching?.copy != nil { keep(message) }
    super.sendReply(message)
  }

  private func keep(_ reply: Bytes) {
    guard let caching else { return }
    self.caching = nil
    proxy.cache.keep(reply, to: caching.request, caching.range, revision: caching.revision, at: proxy.loop.now)
  }

  override func callEnded(_ call: Call) {
    if !isOver, call === self.call, rewriting.reply == nil, let copy = caching?.copy, copy.count > 5,
      call.grpcStatus.code == 0
    {
      keep(Bytes(copy[5...]))
    }
    super.callEnded(call)
  }

  override func isRetryable(_ call: Call, _ failure: CallFailure) -> Bool {
    failure == .notProcessed || kind == .range && failure == .connectionLost
  }
}

extension TxnRequest {
  /// The keys that either branch may change, with those of nested transactions.
  var writtenRanges: [RequestRange] {
    (success + failure).flatMap { operation -> [RequestRange] in
      switch operation.request {
      case .requestPut(let put)?: [RequestRange(put.key, [])]
      case .requestDeleteRange(let delete)?: [RequestRange(delete.key, delete.rangeEnd)]
      case .requestTxn(let inner)?: inner.writtenRanges
      case .requestRange?, nil: []
      }
    }
  }
}

/// The `ResponseHeader` that every reply of etcd begins with.
enum ReplyHeader {
  /// The revision in the first bytes of a reply; nil while the header is incomplete, 0 where there is none.
  static func revision(in bytes: ArraySlice<UInt8>) -> Int64? {
    // Field 1, a message. Its length fits into one byte.
    guard let tag = bytes.first else { return nil }
    guard tag == 0x0A else { return 0 }
    guard bytes.count >= 2 else { return nil }
    let length = Int(bytes[bytes.startIndex + 1])
    guard length < 0x80 else { return 0 }
    let begin = bytes.startIndex + 2
    guard bytes.endIndex >= begin + length else { return nil }
    return (try? ResponseHeader(decoding: bytes[begin..<begin + length]))?.revision
  }

  /// The header of a complete reply; nil where there is none.
  static func whole(in bytes: Bytes) -> ResponseHeader? {
    guard bytes.count >= 2, bytes[0] == 0x0A, bytes[1] < 0x80, bytes.count >= 2 + Int(bytes[1]) else {
      return nil
    }
    return try? ResponseHeader(decoding: bytes[2..<2 + Int(bytes[1])])
  }
}
