import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdInternalClient
import EtcdProxyHistory
import EtcdUpstream
import EtcdWire

/// One request below `/kv/`.
///
///     log in → Range → respond
///       ↑        ↓ the client has this result, and wants to wait
///       └───── Watch, from the revision after the result
///
/// Every response comes from a fresh `Range`, and the watch only says when to read again. A failover, a compaction, a restore, a
/// revoked permission and the end of the wait therefore all take the same path, and none can lose a change.
final class KeyRead: Listed {
  private enum Phase { case reading, waiting, over }

  var place: Int = -1
  private let query: KeyQuery
  private let calls: InnerCalls
  /// It lists this request until its end.
  private unowned let reads: KeyReads
  private let credentials: BasicCredentials?
  private let knownTags: [EntityTag]
  private var phase: Phase = .reading
  /// Nil once the next result must be sent, changed or not.
  private var deadline: Timer?
  private var pause: Timer?
  private var backoff: Backoff = Backoff(from: Limits.KeyReads.firstPause, upTo: Limits.KeyReads.longestPause)
  /// A watch has reported an event, or a compaction that may hide one.
  private var sawChange: Bool = false
  /// Where the next watch can start. A leased key is served with the revision at which it was acquired, which may be compacted.
  private var compactedRevision: Int64?
  /// Why the last watch was refused; nil if it was not.
  private var watchRefusal: String?

  private static let authenticationErrors: [RPCStatus] = [
    .invalidAuthToken, .authOldRevision, .userEmpty, .permissionDenied,
  ]
  private static let rangeMethod: EtcdWire.Method = EtcdRPC.method("/etcdserverpb.KV/Range")
  private static let watchMethod: EtcdWire.Method = EtcdRPC.method("/etcdserverpb.Watch/Watch")

  init(_ query: KeyQuery, _ calls: InnerCalls, _ reads: KeyReads) {
    self.query = query
    self.calls = calls
    self.reads = reads
    credentials = calls.exchange.headers["authorization"].flatMap { BasicCredentials($0) }
    knownTags = EntityTag.known(in: calls.exchange.headers.values("if-none-match") + [query.tags])
  }

  private var exchange: Exchange { calls.exchange }

  func start(mayWait: Bool) {
    calls.onCancel = { [weak self] in self?.end {} }
    if mayWait, query.wait > .zero {
      deadline = Timer(reads.link.loop, after: query.wait) { [weak self] in self?.stopWaiting() }
    }
    read()
  }

  // MARK: Reading

  private func read(mayRenewToken: Bool = true) {
    phase = .reading
    pause = nil
    calls.cancel()
    guard let credentials else { return sendRange(mayRenewToken: false) }
    reads.passwords.token(for: credentials, exchange) { [weak self] result in
      guard let self, phase == .reading else { return }
      do throws(RPCStatus) { calls.token = try result.get() } catch { return failed(error) }
      if calls.token != "" { exchange.noteUser(credentials.name) }
      sendRange(mayRenewToken: mayRenewToken)
    }
  }

  private func sendRange(mayRenewToken: Bool) {
    let range = query.range
    var page = KeyPage(revision: range.revision)
    calls.call(Self.rangeMethod, range) { [exchange] (piece: RangeResponse) in
      defer { exchange.noteKept(page.byteCount) }
      return page.add(piece)
    } done: { [self] error in
      guard let error else { return received(page) }
      guard discardToken(after: error), mayRenewToken else { return failed(error) }
      read(mayRenewToken: false)
    }
  }

  /// Returns true if the proxy's own token was outdated. The next read then gets a new one.
  @discardableResult
  private func discardToken(after error: RPCStatus) -> Bool {
    guard let credentials, let token = calls.token else { return false }
    return reads.passwords.discard(token, of: credentials, after: error)
  }

  private func received(_ page: KeyPage) {
    let tag = page.tag(history: (reads.link.members.history.decision.followed ?? ClusterIdentity()).name)
    let known = match(tag, of: page)
    if deadline != nil, known != nil || knownTags.isEmpty && page.isEmpty {
      return watch(after: known?.revision ?? page.revision)
    }
    exchange.replyFields.append(["etag": (known ?? tag).text, "etcd-revision": String(page.revision)])
    end {
      if page.isEmpty, !query.isPrefix {
        return exchange.failKeyRead(RPCStatus(.notFound, "etcdproxy: key not found"))
      }
      // A cache takes a 304 for an error unless it has sent a condition.
      if known != nil { return exchange.respond(exchange.headers.contains("if-none-match") ? 304 : 204) }
      let body = page.body(for: query)
      exchange.respond(200, ["content-type": body.type], body: body.bytes)
    }
  }

  /// The tag under which the client has this page; nil if it has not. An older revision stays in the tag, so that the next request
  /// finds a change on a later page that this one's watch has not delivered in time.
  private func match(_ tag: EntityTag, of page: KeyPage) -> EntityTag? {
    if knownTags.contains(tag) || knownTags.contains(.any) && !page.isEmpty { return tag }
    guard page.hasMore, query.wait > .zero, !sawChange else { return nil }
    return knownTags.first { known in
      known.digest == tag.digest && known.revision.map { $0 > 0 && $0 < page.revision } == true
    }
  }

  private func failed(_ error: RPCStatus) {
    deadline != nil && error.isOutage ? readAgain(after: backoff.next()) : end { exchange.failKeyRead(error) }
  }

  private func end(_ respond: () -> Void) {
    guard Swift.exchange(&phase, with: .over) != .over else { return }
    (deadline, pause) = (nil, nil)
    calls.cancel()
    respond()
    reads.remove(self)
  }

  // MARK: Waiting

  private func watch(after revision: Int64) {
    phase = .waiting
    let range = query.range
    let create = WatchCreateRequest(
      key: range.key, rangeEnd: range.rangeEnd, startRevision: max(revision &+ 1, compactedRevision.take() ?? 0)
    )
    var last = WatchResponse()
    calls.call(Self.watchMethod, WatchRequest(requestUnion: .createRequest(create))) { (reply: WatchResponse) in
      last = reply
      return reply.events.isEmpty && !reply.canceled
    } done: { [self] _ in
      watchEnded(with: last)
    }
  }

  private func watchEnded(with reply: WatchResponse) {
    let previous: String? = watchRefusal.take()
    if reply.created, reply.canceled {
      // A mirror may have served the read with a token that members no longer accept.
      let error: RPCStatus =
        Self.authenticationErrors.first { reply.cancelReason.hasSuffix($0.message) }
        ?? RPCStatus(.resourceExhausted, reply.cancelReason)
      discardToken(after: error)
      // Polling would evade a limit on watches.
      guard reply.cancelReason != previous else { return failed(error) }
      watchRefusal = reply.cancelReason
    }
    compactedRevision = reply.compactRevision
    sawChange = sawChange || !reply.events.isEmpty || reply.compactRevision > 0
    reply.events.isEmpty ? readAgain(after: backoff.next()) : read()
  }

  private func readAgain(after span: TimeSpan) {
    phase = .waiting
    pause = Timer(reads.link.loop, after: deadline == nil ? .zero : span) { [weak self] in self?.read() }
  }

  /// Reads again now, unless a read is in progress.
  func wake() {
    compactedRevision = nil
    if phase == .waiting { readAgain(after: .zero) }
  }

  func stopWaiting() {
    deadline = nil
    wake()
  }
}
