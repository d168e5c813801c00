import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdInternalClient
import EtcdWire

/// Carries out one write. It is tried again each time that other owners have given back keys that it changes.
final class LeasingWriter: PendingAnswer {
  private let hub: LeasingHub
  private let write: GuardedWrite
  /// The client's token.
  private let caller: HeaderList
  private let deadline: Instant
  private var done: ((Result<Bytes, RPCFailure>) -> Void)?
  private var wait: LeasingWait?
  private var timer: Timer?
  private var rounds = 0
  /// The hub counts this write.
  private var isCounted = false
  /// No call is under way. The next attempt waits for the owners or for a timer.
  private var isWaiting = false

  /// Calls `done` once, never before `init` returns. Does not call it after `giveUp`.
  init(
    _ hub: LeasingHub, _ write: GuardedWrite, caller: HeaderList,
    _ done: @escaping (Result<Bytes, RPCFailure>) -> Void
  ) {
    self.hub = hub
    self.write = write
    self.caller = caller
    self.done = done
    deadline = hub.link.loop.now + Limits.Leasing.writeTimeout
  }

  func begin() {
    guard hub.startWrite() else {
      return hub.link.loop.post { [self] in
        let status = RPCStatus(.resourceExhausted, "too many writes wait for the owners of their keys")
        end(.failure(RPCFailure(status, isUnsent: true)))
      }
    }
    isCounted = true
    next()
  }

  func ended(_ call: ProxyCall) { giveUp() }

  /// The client is gone. A call under way may still write, and the table still learns its outcome.
  func giveUp() {
    done = nil
    if isCounted { hub.finishWrite() }
    isCounted = false
    leaveWait()
    timer = nil
  }

  private func end(_ result: Result<Bytes, RPCFailure>) {
    guard let done else { return }
    giveUp()
    done(result)
  }

  private func leaveWait() { if let wait = wait.take() { hub.leave(wait) } }

  private func next() {
    leaveWait()
    timer = nil
    guard done != nil else { return }
    guard hub.link.loop.now < deadline else {
      return end(.failure(RPCFailure(.contextDeadlineExceeded, isUnsent: true)))
    }
    rounds += 1
    write.toBeListed.isEmpty ? commit(listed: 0) : list(write.toBeListed[...])
  }

  // MARK: Owners of ranges

  /// Lists the owners of keys in these ranges, and asks them for the keys before the write is tried. One transaction holds `hub.batch` ranges.
  private func list(_ rest: ArraySlice<KeyRange>, found: [Key] = [], listed: Int64? = nil) {
    guard !rest.isEmpty else {
      return found.isEmpty ? commit(listed: listed ?? 0) : revoke(Set(found).sorted())
    }
    let looks = rest.prefix(hub.batch).map {
      RequestOp(
        request: .requestRange(RangeRequest(key: $0.key, rangeEnd: $0.rangeEnd, keysOnly: true)))
    }
    sendBatch(looks) { [self] reply in
      let kvs = reply.responses.flatMap { response -> [KeyValue] in
        if case .responseRange(let range)? = response.response { range.kvs } else { [] }
      }
      let foreign = kvs.filter { !hub.isOurs($0) }.compactMap { hub.keys.owned(by: $0.key) }
      // The transaction itself notices keys that get an owner after the first list.
      list(rest.dropFirst(looks.count), found: found + foreign, listed: listed ?? reply.header?.revision)
    }
  }

  /// Asks for as many keys as fit into one transaction. Then the owners are listed again.
  private func revoke(_ owned: [Key]) {
    let batch = Array(owned.prefix(hub.batch))
    let wait = listen(for: batch)
    sendBatch(batch.map { hub.keys.revocation(of: $0) }) { [self] reply in
      let held = zip(batch, reply.responses).filter { _, response in
        if case .responseTxn(let each)? = response.response { each.succeeded } else { false }
      }
      hold(wait, held.map { $0.0 }, since: reply.header?.revision ?? 0)
    }
  }

  /// Starts again with smaller batches if a member refuses that many operations.
  private func sendBatch(_ operations: [RequestOp], _ onReply: @escaping (TxnResponse) -> Void) {
    hub.txn(TxnRequest(success: operations), caller: caller) { [self] result in
      guard done != nil else { return }
      switch result {
      case .failure(let failure): hub.reduceBatch(failure.status) ? next() : end(.failure(failure))
      case .success(let reply): onReply(reply)
      }
    }
  }

  // MARK: The write itself

  private static let misfit: RPCFailure = RPCFailure(
    RPCStatus(.internalError, "etcdproxy: a member's reply does not fit its transaction"))

  private func commit(listed: Int64) {
    let wait = listen(for: write.isWide ? [] : write.single)
    let ticket = hub.begin(write)
    let plan = write.transaction(listed: listed) { hub.table.standing(of: $0) }
    // The table learns the outcome even if the client is gone.
    hub.txn(plan.request, caller: caller) { [self, hub, write] result in
      switch result {
      case .failure(let failure):
        hub.end(ticket, .unknown)
        // The deadline of that call was the proxy's own. After these codes, clientv3 resends a write while its own deadline allows.
        let isCutShort = [.deadlineExceeded, .cancelled].contains(failure.status.code)
        end(.failure(isCutShort ? RPCFailure(.timeout, isUnsent: failure.isUnsent) : failure))
      case .success(let reply):
        switch plan.outcome(of: reply) {
        case .malformed:
          hub.end(ticket, .unknown)
          end(.failure(Self.misfit))
        case .done(let operations):
          let revision = reply.header?.revision ?? 0
          hub.end(ticket, .committed(write.changes(operations), revision: revision))
          end(write.reply(operations, reply.header).map { .success($0) } ?? .failure(Self.misfit))
        case .held(let held, let leasingKeys):
          hub.end(ticket, .refused)
          for (key, born) in leasingKeys { hub.found(key, born: born, ticket: ticket) }
          if done != nil { hold(wait, held, since: reply.header?.revision ?? 0) }
        }
      }
    }
  }

  // MARK: Waiting

  private func listen(for keys: [Key]) -> LeasingWait {
    leaveWait()
    let wait = LeasingWait(keys)
    hub.join(wait)
    self.wait = wait
    return wait
  }

  /// Goes on when the owners have given the keys back, or after a while. They were asked at `revision`.
  private func hold(_ wait: LeasingWait, _ held: [Key], since revision: Int64) {
    let isFree = wait.begin(held, since: revision) { [weak self] in
      // Posted: the caller is still at work.
      self?.hub.link.loop.post { [weak self] in self?.goOn() }
    }
    if !isFree { hub.session.revokeAbandoned(as: caller) }
    // No other owner: the write met a key whose state was changing here. It is tried again, at once the first times.
    let span =
      !isFree ? Limits.Leasing.retryInterval : rounds < 4 ? TimeSpan.zero : Limits.Leasing.conflictRetryInterval
    isWaiting = true
    timer = Timer(hub.link.loop, after: span) { [self] in goOn() }
  }

  /// Called by the owners' event and by the timer. Only the first call counts.
  private func goOn() {
    guard isWaiting else { return }
    isWaiting = false
    next()
  }
}

/// Leasing keys that a write waits for. It remembers deletions that arrive before the wait begins.
final class LeasingWait {
  let keys: [Key]
  private var freedAt: [Key: Int64] = [:]
  private var missing: Set<Key> = []
  private var since: Int64 = 0
  private var done: (() -> Void)?

  init(_ keys: [Key]) { self.keys = keys }

  /// Returns true if all keys are free already. Otherwise calls `done` when they are.
  func begin(_ held: [Key], since revision: Int64, _ done: @escaping () -> Void) -> Bool {
    since = revision
    missing = Set(held.filter { freedAt[$0] ?? 0 <= revision })
    if missing.isEmpty { return true }
    self.done = done
    return false
  }

  func freed(_ key: Key, at revision: Int64) {
    freedAt[key] = max(freedAt[key] ?? 0, revision)
    if revision > since, missing.remove(key) != nil, missing.isEmpty { done.take()?() }
  }
}
