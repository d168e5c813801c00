import EtcdBase
import EtcdForwarding
import EtcdHTTP
import EtcdMVCC
import EtcdMirror
import EtcdPolicy
import EtcdServices
import EtcdStateMachine
import EtcdUpstream
import EtcdWire

/// Answers reads from the mirror, with the code of a member.
package final class MirroredKV: AnswerSource, PendingAnswer {
  private let host: MirrorHost
  private let order: RevisionOrder
  private let requestBytes: Int
  private lazy var responder: Responder = Responder(
    store: mirror.store, rights: nil, status: self, accounting: self, loop: host.loop,
    requestBytes: requestBytes)
  private lazy var kv: KVService = KVService(
    requests: self, status: self, responder: responder, store: mirror.store, rights: nil,
    limits: .init(requestBytes: requestBytes, txnOperations: Limits.Mirror.txnOperations))

  package init(_ host: MirrorHost, _ link: ClusterLink) {
    (self.host, order, requestBytes) = (host, link.order, link.limits.jsonRequest)
  }

  private var mirror: Mirror { host.mirror }

  package var traceName: String? { "mirror" }

  package func serve(_ call: ProxyCall, _ message: ByteSpan) throws(RPCStatus) -> Bool {
    guard message.count <= Limits.Mirror.requestBytes else { return false }
    let query: ReadQuery =
      call.kind == .txn ? .txn(try call.txn(message)) : .range(try message.decoded(RangeRequest.self))
    if case .txn(let txn) = query, !txn.isReadOnly { return false }
    let access = access(to: query)
    if access == .passOn {
      if isCovered(query) { host.refreshPermission(requiredRead(call, query)) }
      keepOrder(call, query)
      return false
    }
    (call.server.query, call.answer) = (query, self)
    if mirror.isClusterAway || host.rights.allowEverything(now: host.now) {
      read(call, access)
    } else if let verdict = host.rights.check(requiredRead(call, query), now: host.now, call) {
      continueRead(call, verdict)
    } else {
      host.sendProbes()
    }
    return true
  }

  /// The store has fetched rows from the disk, and the mirror may no longer be fit to answer.
  package func receive(_ message: ByteSpan, for call: ProxyCall) throws(RPCStatus) {
    if try !serve(call, message) { call.passOn(message) }
  }

  package func drained(_ call: ProxyCall) { kv.drained(call.server) }
  package func ended(_ call: ProxyCall) { if call.server.state != nil { kv.cancelled(call.server) } }

  package func dropState(_ reason: StateLoss) {
    if reason == .historyChanged { host.dropState() }
  }

  /// Call it at the end of each turn of the loop.
  package func endTurn() {
    responder.endTurn()
    responder.scheduler.step()
  }

  // MARK: Permissions

  /// A transaction needs the permission to read its whole namespace. Most clients have that or none, and a member decides for the others.
  private func requiredRead(_ call: ProxyCall, _ query: ReadQuery) -> ReadRights.Read {
    let (key, end) =
      if case .range(let range) = query { (range.key, range.rangeEnd) } else { call.namespace.into([0], [0]) }
    return ReadRights.Read(
      key, end, token: call.head.token?.bytes ?? [], user: call.head.user?.name.bytes ?? [],
      certificateID: call.head.user?.certificateID)
  }

  private func isCovered(_ query: ReadQuery) -> Bool {
    if case .range(let range) = query {
      mirror.options.coverage.contains(range.key, range.rangeEnd)
    } else {
      true
    }
  }

  /// Only a member refuses a read: the client may have been granted the permission since the verdict.
  fileprivate func continueRead(_ call: ProxyCall, _ verdict: ReadRights.Verdict) {
    switch (verdict, call.server.query) {
    case (.allowed, let query?): read(call, access(to: query))
    case (.passOn, let query?) where mirror.isClusterAway: read(call, access(to: query))
    case (.refused, .range(let range)?) where call.head.isAnonymous:
      // A member can give a probe another status than a forwarded JSON call, and clients of a mirror rely on the former.
      host.judging.probe(KeyRange(range.key, range.rangeEnd), timeout: Limits.Mirror.rightTime) { [weak self] in
        guard let self, call.answer === self else { return }
        if case .refused(let status) = ReadRights.verdict($0) { call.server.fail(status) } else { passOn(call) }
      }
    default: passOn(call)
    }
  }

  private func readInOutage(_ call: ProxyCall) {
    guard let query = call.server.query else { return }
    switch host.outage.logins.decide(call, needsLeader: !query.isSerializable, covers: { $0.covers(query) }) {
    case .allow: reply(call, isOld: true)
    case .refuse(let status): call.server.fail(status)
    case .forward: passOn(call)
    }
  }

  // MARK: Replies

  private func access(to query: ReadQuery) -> MirrorAccess {
    switch query {
    case .range(let range): mirror.access(to: range, served: order.newest, now: host.now)
    case .txn(let txn): mirror.access(to: txn, served: order.newest, now: host.now)
    }
  }

  private func read(_ call: ProxyCall, _ access: MirrorAccess) {
    switch access {
    case .passOn: passOn(call)
    case .now where mirror.shownRevision < order.floor: passOn(call)
    case .now(let isOld): isOld ? readInOutage(call) : reply(call, isOld: false)
    case .afterConfirmation(let revision):
      mirror.wait(call, revision: revision, now: host.now)
      host.performEffects()
    }
  }

  /// The mirror's reply to a read that waited for a confirmation.
  fileprivate func finish(_ call: ProxyCall, _ outcome: MirrorOutcome) {
    switch outcome {
    case .passOn:
      // An outage may have begun meanwhile.
      call.server.query.map(access) == .now(isOld: true) ? read(call, .now(isOld: true)) : passOn(call)
    case .current: reply(call, isOld: false)
    }
  }

  private func reply(_ call: ProxyCall, isOld: Bool) {
    if isOld { host.markOld(call.exchange) }
    if order.isEnforced { order.saw(mirror.shownRevision) }
    do throws(RPCStatus) {
      switch call.server.query {
      case .range(let range)?: try kv.range(range, call.server)
      case .txn(let txn)?: try kv.txn(txn, call.server)
      case nil: break
      }
      host.answered += 1
    } catch {
      // The members' limit may be higher.
      error == .tooManyOperations ? passOn(call) : call.server.fail(error)
    }
  }

  /// A lagging member must not answer with older data than the mirror may.
  private func keepOrder(_ call: ProxyCall, _ query: ReadQuery) {
    guard query.isSerializable, !mirror.isClusterAway, mirror.state != .stopped, isCovered(query) else {
      return
    }
    call.lowestRevision = order.newest
  }

  private func passOn(_ call: ProxyCall) {
    if let query = call.server.query { keepOrder(call, query) }
    switch call.server.query.take() {
    case .range(let range)?: range.encoded().withSpan(call.passOn)
    case .txn(let txn)?: txn.encoded().withSpan(call.passOn)
    case nil: break
    }
  }
}

// What the services of a member need from their server.
extension MirroredKV: RequestHandling, ServerStatus, ReadAccounting {
  /// The read has waited for its revision already.
  package func read(_ query: ReadQuery, for call: ServerCall) { responder.serve(query, for: call) }
  package func propose(_ body: InternalRaftRequest.Body, for call: ServerCall) {
    broken("a write reached the mirror")
  }
  package var memberCount: Int { 1 }
  package var hasBacklog: Bool { false }
  package func refusal(of exchange: Exchange, _ method: EtcdWire.Method) -> RPCStatus? { nil }
  package func header() -> ResponseHeader { host.header }
  package func record(_ query: ReadQuery, bytes: Int, took: TimeSpan) {}
}

// A call that has ended meanwhile has no answer any more.
extension ProxyCall: MirrorReader, RightsCaller {
  package func mirrorReplied(_ outcome: MirrorOutcome) { (answer as? MirroredKV)?.finish(self, outcome) }
  package func rightsReplied(_ verdict: ReadRights.Verdict) {
    (answer as? MirroredKV)?.continueRead(self, verdict)
  }
}

extension ReadQuery {
  fileprivate var isSerializable: Bool {
    switch self {
    case .range(let range): range.serializable
    case .txn(let txn): txn.isSerializable
    }
  }
}
