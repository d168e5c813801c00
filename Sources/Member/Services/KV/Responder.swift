import EtcdBackend
import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdMVCC
import EtcdWatchers
import EtcdWire

/// Replies to clients from the applied state: serves reads, and turns the results of entries into replies.
package final class Responder {
  /// Sends what is too large for one turn.
  package let scheduler: ResponseScheduler
  private let store: Store
  private let rights: CallerRights?
  unowned let status: any ServerStatus
  private unowned let accounting: any ReadAccounting
  private let loop: EventLoop
  /// `--max-request-bytes`.
  private let requestBytes: Int
  private var scratch = ByteWriter()
  /// Passed to every small range, and replaced when one has used it.
  private var spareWait: DiskWait = DiskWait()
  /// Time that this turn spent on reads that were served at once.
  private var turnReadTime = TimeSpan.zero

  package init(
    store: Store, rights: CallerRights?, status: any ServerStatus, accounting: any ReadAccounting,
    loop: EventLoop, requestBytes: Int
  ) {
    self.store = store
    scheduler = ResponseScheduler(store: store, status: status, accounting: accounting, loop: loop)
    self.rights = rights
    self.status = status
    self.accounting = accounting
    self.loop = loop
    self.requestBytes = requestBytes
  }

  package func endTurn() { turnReadTime = .zero }

  /// Serves a read from the present state.
  package func serve(_ query: ReadQuery, for call: ServerCall) {
    if call.isFinished { return }
    do throws(RPCStatus) {
      try rights?.enforced?.requireRights(toRead: query, call)
    } catch { return call.fail(error) }
    let began: Instant = loop.clock
    do throws(RPCStatus) {
      switch query {
      case .range(let range): try serve(range, call, began: began)
      case .txn(let txn): try serve(txn, call, began: began)
      }
    } catch {
      accounting.recordFailure(of: query, took: loop.clock - began)
      call.fail(error)
    }
  }

  /// Sends a range that fits into one slice at once, a larger one as fast as the client reads.
  private func serve(_ range: RangeRequest, _ call: ServerCall, began: Instant) throws(RPCStatus) {
    if store.isLarge(range) || !call.exchange.canSend || hasReadEnough && !range.rangeEnd.isEmpty {
      return try scheduler.begin(range, call)
    }
    scratch.removeAll(keeping: Limits.Request.reusedReplyBytes)
    // The place for the prefix of the gRPC message.
    scratch.append(0)
    scratch.append(bigEndian: UInt32(0))
    let damagedReads: Int = store.damagedReads
    let isWhole = try store.appendRangeResponse(
      range, header: status.header(), byteLimit: replyBytes(call), wait: spareWait,
      hiddenKeyBytes: range.rangeEnd.isEmpty ? call.hiddenKeyBytes : call.agreeToOmitPrefix(), to: &scratch)
    try store.requireIntactReads(since: damagedReads)
    guard isWhole else { return try serveLater(range, call) }
    let byteCount = scratch.count - GRPC.prefixBytes
    call.reply(range: &scratch)
    noteRead(.range(range), bytes: byteCount, took: loop.clock - began)
  }

  /// For a range that is too long, or lacks a row in memory. A single key is simply served again, which saves the scheduler's turns. A
  /// mirror must not do that: its state is fit to be shown only in the turn in which that was decided.
  @inline(never)
  private func serveLater(_ range: RangeRequest, _ call: ServerCall) throws(RPCStatus) {
    guard spareWait.isPending else { return try scheduler.begin(range, call) }
    let wait: DiskWait = exchange(&spareWait, with: DiskWait())
    guard range.rangeEnd.isEmpty, !store.isCopy, call.diskWaits < Limits.DiskReads.rounds else {
      return try scheduler.begin(range, call)
    }
    call.diskWaits += 1
    wait.whenOver { [weak self] in self?.serve(.range(range), for: call) }
  }

  /// False if a request that runs in one step can do so now. Otherwise `retry` is called when its rows have been fetched.
  package func waitsForDisk(
    _ body: InternalRaftRequest.Body, _ call: ServerCall, retry: @escaping () -> Void
  ) -> Bool {
    let wait: DiskWait = DiskWait()
    // A large read-only transaction is sent in slices, which fetch their own rows.
    let isSliced: Bool =
      if case .txn(let txn) = body { call.json == nil && txn.isReadOnly && store.isLarge(txn) } else { false }
    guard call.diskWaits < Limits.DiskReads.rounds, !store.hasRows(of: body, needsReply: !isSliced, wait) else {
      return false
    }
    call.diskWaits += 1
    let bytes: Int = InternalRaftRequest(body: body).encodedSize
    call.hold(bytes)
    wait.whenOver {
      guard !call.isFinished else { return }
      call.hold(-bytes)
      retry()
    }
    return true
  }

  /// Serves a read-only transaction like a range. JSON is printed from the whole response, so it is never sliced.
  private func serve(_ txn: TxnRequest, _ call: ServerCall, began: Instant) throws(RPCStatus) {
    // The rows were in memory when the request came, but it has waited for a read index since.
    if store.isCold, !store.isCopy,
      waitsForDisk(.txn(txn), call, retry: { [unowned self] in serve(.txn(txn), for: call) })
    {
      return
    }
    var rules = TxnRules(skipsTopLevelRanges: false, needsReply: true)
    let isSliced = call.json == nil
    if isSliced {
      if hasReadEnough || store.isLarge(txn) || !call.exchange.canSend { return try scheduler.begin(txn, call) }
      rules.replyBytes = replyBytes(call)
    } else {
      try store.checkReply(of: txn, requestBytes: requestBytes)
    }
    var none: [Change] = []
    let result = try store.txn(txn, rules: rules, into: &none)
    if let error = result.rangeError {
      if isSliced { return try scheduler.begin(txn, call) }
      throw error
    }
    var response = result.response
    response.header = status.header(revision: response.header?.revision ?? 0)
    response.omitFromKeys(byteCount: call.agreeToOmitPrefix())
    call.reply(response)
    noteRead(.txn(txn), bytes: response.encodedSize, took: loop.clock - began)
  }

  private func noteRead(_ query: ReadQuery, bytes: Int, took: TimeSpan) {
    turnReadTime = turnReadTime + took
    accounting.record(query, bytes: bytes, took: took)
  }

  /// Largest reply that is built at once.
  private func replyBytes(_ call: ServerCall) -> Int {
    call.exchange.isCrowded ? Limits.Connection.crowdedReplyBytes : Limits.Range.sliceBytes
  }

  /// Reads took so much time of this turn that further ranges have to wait in the scheduler.
  private var hasReadEnough: Bool { turnReadTime > Limits.Range.immediateTimePerTurn }
}
