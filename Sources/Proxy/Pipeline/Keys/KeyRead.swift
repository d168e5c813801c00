import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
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
///
/// Equal requests make both calls together; see `SharedCall`.
final class KeyRead: Listed {
  private enum Phase { case reading, waiting, over }

  var place: Int = -1
  /// Its place in the call that it takes part in.
  var seat: (call: SharedCall, index: Int)?
  let query: KeyQuery
  let calls: InnerCalls
  /// Equal for requests that may share their calls. Nil once this one must make its own.
  private(set) var sharingKey: Key?
  /// Where the watch of this request must start.
  private(set) var startRevision: Int64 = 0
  private(set) var expectedBytes: Int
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
  /// The result of the read in progress may be of another history, so no watch can continue from it.
  private var isReadOutdated: Bool = false

  private static let authenticationErrors: [RPCStatus] = [
    .invalidAuthToken, .authOldRevision, .userEmpty, .permissionDenied,
  ]

  init(_ query: KeyQuery, _ calls: InnerCalls, sharingKey: Key, _ reads: KeyReads) {
    self.query = query
    self.calls = calls
    self.sharingKey = sharingKey
    self.reads = reads
    // A short list must not wait for memory because of a guess. A long one is postponed once its size shows.
    expectedBytes = reads.queue.budget.isFullOfSharedBodies ? 0 : query.expectedBytes
    credentials = calls.exchange.headers["authorization"].flatMap { BasicCredentials($0) }
    knownTags = EntityTag.known(in: calls.exchange.headers.values("if-none-match") + [query.tags])
  }

  private var exchange: Exchange { calls.exchange }
  var waitsUntil: Instant { exchange.beganAt + query.wait }

  func start(mayWait: Bool) {
    calls.onCancel = { [weak self] in self?.end {} }
    if mayWait, query.wait > .zero {
      deadline = Timer(reads.link.loop, after: query.wait) { [weak self] in self?.stopWaiting() }
    }
    read()
  }

  private func leaveCall() { if let call = seat?.call { call.remove(self) } }

  // MARK: Reading

  private func read() {
    phase = .reading
    pause = nil
    isReadOutdated = false
    leaveCall()
    reads.joinRead(self)
  }

  /// Gets the token for the request's password, if it has one. `done` may run at once.
  func logIn(_ done: @escaping (RPCStatus?) -> Void) {
    guard let credentials else { return done(nil) }
    reads.passwords.token(for: credentials, exchange) { [weak self] result in
      guard let self, phase == .reading else { return }
      do throws(RPCStatus) { calls.token = try result.get() } catch { return done(error) }
      if calls.token != "" { exchange.noteUser(credentials.name) }
      done(nil)
    }
  }

  /// Returns true if the proxy's own token was outdated. The next read then gets a new one.
  @discardableResult
  func discardToken(after error: RPCStatus) -> Bool {
    guard let credentials, let token = calls.token else { return false }
    return reads.passwords.discard(token, of: credentials, after: error)
  }

  func readEnded(_ result: Result<KeyPage, RPCStatus>, _ outcome: InnerCalls.Outcome) {
    if !calls.hasMade(outcome) {
      // The limits of the carrier's client are not those of this one.
      if case .failure(let error) = result, error.code == .resourceExhausted {
        sharingKey = nil
        return read()
      }
      calls.adopt(outcome)
    }
    switch result {
    case .success(let page): received(page)
    case .failure(let error): failed(error)
    }
  }

  private func received(_ page: KeyPage) {
    expectedBytes = page.byteCount
    let known = match(page.tag, of: page)
    if deadline != nil, known != nil || knownTags.isEmpty && page.isEmpty {
      return isReadOutdated ? read() : watch(after: known?.revision ?? page.revision)
    }
    if let known, known != page.tag {
      exchange.replyFields.append(page.fields(with: known))
    } else {
      exchange.replyFields.append(page.fields)
    }
    end {
      if page.isEmpty, !query.isPrefix {
        return exchange.failKeyRead(RPCStatus(.notFound, "etcdproxy: key not found"))
      }
      // A cache takes a 304 for an error unless it has sent a condition.
      if known != nil { return exchange.respond(exchange.headers.contains("if-none-match") ? 304 : 204) }
      guard let body = page.body else {
        return exchange.failKeyRead(RPCStatus(.internalError, "etcdproxy: a member has sent a malformed key"))
      }
      exchange.respond(200, body.headers, sharing: body.content)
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
    leaveCall()
    respond()
    reads.remove(self)
  }

  // MARK: Waiting

  private func watch(after revision: Int64) {
    phase = .waiting
    startRevision = max(revision &+ 1, compactedRevision.take() ?? 0)
    reads.joinWait(self)
  }

  /// - Parameter watchedFrom: the start of the watch, which may be earlier than this request needs.
  func watchEnded(_ ending: SharedWait.Ending, watchedFrom: Int64, wasCarrier: Bool) {
    let previous: String? = watchRefusal.take()
    switch ending {
    case .changed(let revision):
      sawChange = sawChange || (revision ?? .max) >= startRevision
      if revision == nil { expectedBytes = max(expectedBytes, Limits.KeyReads.pageBytes / 4) }
      return read()
    case .compacted(let revision):
      sawChange = sawChange || watchedFrom == startRevision || revision > startRevision
      compactedRevision = revision
    case .refused(let reason):
      // A mirror may have served the read with a token that members no longer accept.
      let known: RPCStatus? =
        Self.authenticationErrors.first { reason.hasSuffix($0.message) }
      // The token and the limits were those of another request.
      guard wasCarrier else {
        if known == nil { sharingKey = nil }
        break
      }
      let error: RPCStatus = known ?? RPCStatus(.resourceExhausted, reason)
      discardToken(after: error)
      // Polling would evade a limit on watches.
      guard reason != previous else { return failed(error) }
      watchRefusal = reason
    case .interrupted: break
    }
    readAgain(after: backoff.next())
  }

  private func readAgain(after span: TimeSpan) {
    phase = .waiting
    leaveCall()
    pause = Timer(reads.link.loop, after: deadline == nil ? .zero : span) { [weak self] in self?.read() }
  }

  /// Reads again now, or after the read in progress if that does not end the request.
  func wake() {
    compactedRevision = nil
    isReadOutdated = true
    if phase == .waiting { readAgain(after: .zero) }
  }

  func stopWaiting() {
    deadline = nil
    wake()
  }
}
