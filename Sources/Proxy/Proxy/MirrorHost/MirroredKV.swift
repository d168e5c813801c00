import EtcdBase
import EtcdMirror
import EtcdServices
import EtcdStateMachine
import EtcdWire

/// Answers reads from the mirror, with the code of a member. It passes on what the mirror cannot answer, and all writes.
final class MirroredKV: Service {
  static let name = "etcdserverpb.KV"
  private unowned let host: MirrorHost
  private let kv: KVService
  private unowned let elsewhere: MirrorForwarding

  init(_ host: MirrorHost, _ kv: KVService, elsewhere: MirrorForwarding) {
    self.host = host
    self.kv = kv
    self.elsewhere = elsewhere
  }

  private var mirror: Mirror { host.mirror }

  func receive(_ message: UnsafeRawBufferPointer, for call: ServerCall) throws(RPCStatus) {
    // A read may wait here with its whole request.
    call.exchange.noteHeld(requestBytes: message.count)
    guard !call.isFinished else { return }
    switch call.method.name {
    case "Range", "RangeStream": try begin(call, .range(try decode(RangeRequest.self, message)))
    case "Txn":
      let txn = try decode(TxnRequest.self, message)
      guard txn.isReadOnly else { return elsewhere.forward(call, message) }
      try begin(call, .txn(txn))
    default: elsewhere.forward(call, message)
    }
  }

  func drained(_ call: ServerCall) { kv.drained(call) }
  func cancelled(_ call: ServerCall) { kv.cancelled(call) }

  // MARK: Rights

  private func begin(_ call: ServerCall, _ query: ReadQuery) throws(RPCStatus) {
    call.query = query
    let access = access(to: query)
    if access == .passOn { return passOn(call) }
    if host.rights.allowEverything(now: host.now) { return try continueRead(call, query, .allowed, access) }
    let (key, end) = query.judgedRange
    guard let verdict = host.rights.check(key, end, token: call.token, now: host.now, call) else {
      return host.sendProbes()
    }
    try continueRead(call, query, verdict, access)
  }

  /// The verdict had to be requested from a member.
  func continueRead(_ call: ServerCall, _ verdict: ReadRights.Verdict) throws(RPCStatus) {
    guard !call.isFinished, let query = call.query else { return }
    try continueRead(call, query, verdict, access(to: query))
  }

  private func continueRead(
    _ call: ServerCall, _ query: ReadQuery, _ verdict: ReadRights.Verdict, _ access: MirrorAccess
  ) throws(RPCStatus) {
    switch verdict {
    case .allowed: break
    // A member may allow the single ranges of a transaction.
    case .refused(let status): if case .range = query { throw status } else { return passOn(call) }
    case .passOn: return passOn(call)
    }
    switch access {
    case .passOn: passOn(call)
    case .now(let isOld): try serve(call, isOld: isOld)
    case .afterConfirmation(let revision):
      mirror.wait(call, revision: revision, now: host.now)
      host.performEffects()
    }
  }

  private func access(to query: ReadQuery) -> MirrorAccess {
    switch query {
    case .range(let range): mirror.access(to: range, now: host.now)
    case .txn(let txn): mirror.access(to: txn, now: host.now)
    }
  }

  // MARK: Replies

  /// The mirror's reply to a read that waited for a confirmation.
  func finish(_ call: ServerCall, _ outcome: MirrorOutcome) {
    guard !call.isFinished else { return }
    switch outcome {
    case .passOn: passOn(call)
    case .current, .old:
      do throws(RPCStatus) { try serve(call, isOld: outcome == .old) } catch { call.fail(error) }
    }
  }

  private func serve(_ call: ServerCall, isOld: Bool) throws(RPCStatus) {
    if isOld { host.markOld(call.exchange) }
    host.answered += 1
    switch call.query {
    case .range(let range)?: try kv.range(range, call)
    case .txn(let txn)?: try kv.txn(txn, call)
    case nil: break
    }
  }

  private func passOn(_ call: ServerCall) {
    guard let query = call.query else { return }
    query.encoded.withUnsafeBytes { elsewhere.forward(call, $0) }
  }
}

extension ServerCall {
  /// As the client sent it; empty without one.
  fileprivate var token: Bytes {
    if case .token(let token) = identity { return token.bytes }
    return []
  }

  fileprivate var mirrored: MirroredKV? { service as? MirroredKV }
}

extension ServerCall: MirrorReader {
  package func mirrorReplied(_ outcome: MirrorOutcome) { mirrored?.finish(self, outcome) }
}

extension ServerCall: RightsCaller {
  package func rightsReplied(_ verdict: ReadRights.Verdict) {
    do throws(RPCStatus) { try mirrored?.continueRead(self, verdict) } catch { fail(error) }
  }
}

extension ReadQuery {
  fileprivate var encoded: Bytes {
    switch self {
    case .range(let range): range.encoded()
    case .txn(let txn): txn.encoded()
    }
  }

  /// The range whose rights decide. For a transaction these are the rights to everything: most clients have those or none, and a
  /// member decides for the others.
  fileprivate var judgedRange: (key: Bytes, end: Bytes) {
    switch self {
    case .range(let range): (range.key, range.rangeEnd)
    case .txn: ([0], [0])
    }
  }
}
