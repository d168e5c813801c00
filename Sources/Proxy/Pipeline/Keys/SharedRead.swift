import EtcdBase
import EtcdForwarding
import EtcdHTTP
import EtcdInternalClient
import EtcdProxyHistory
import EtcdUpstream
import EtcdWire

/// One linearizable `Range` for equal requests. They can join only until it first begins, so its revision is confirmed after each of them
/// has arrived.
final class SharedRead: SharedCall {
  private enum State {
    case queued
    case running
    /// Nil after a success.
    case ended(RPCStatus?)
    /// The page outgrew the memory that is free.
    case postponed
    case answered(Result<KeyPage, RPCStatus>, InnerCalls.Outcome)
  }

  /// How large the page is likely to be.
  var expectedBytes: Int = 0
  /// Its share of the `ReadQueue` while it runs.
  var ticket: ReadQueue.Ticket?
  private var state: State = .queued
  private var page: KeyPage.Builder = KeyPage.Builder(revision: 0)
  /// What it has reported to the `ReadQueue`.
  private var heldBytes: Int = 0
  private var mayRenewToken: Bool = true
  /// Identifies the login that the read waits for.
  private var attempt: Int = 0

  private static let method: EtcdWire.Method = EtcdRPC.method("/etcdserverpb.KV/Range")

  func begin() {
    guard let carrier = carrier ?? requests.first else { return }
    self.carrier = carrier
    state = .running
    attempt += 1
    carrier.logIn { [weak self, attempt] error in
      guard let self, attempt == self.attempt else { return }
      if let error { end(.ended(error)) } else { send(on: carrier) }
    }
  }

  private func send(on carrier: KeyRead) {
    let range: RangeRequest = carrier.query.range
    page = KeyPage.Builder(revision: range.revision)
    carrier.calls.call(Self.method, range) { [self] piece throws(DecodeError) in
      let wantsMore: Bool = try page.add(piece)
      carrier.calls.exchange.noteKept(page.heldBytes)
      return hold(page.heldBytes) && wantsMore
    } buffers: { [self] count in
      hold(page.heldBytes + count)
    } done: { [self] error in
      if case .running = state { end(.ended(error)) }
    }
  }

  /// Returns false if the read must give way, and begin again when memory is free.
  private func hold(_ count: Int) -> Bool {
    guard case .running = state else { return false }
    guard reads.queue.allows(count, insteadOf: heldBytes, for: self) else {
      end(.postponed)
      return false
    }
    setHeldBytes(count)
    return true
  }

  private func setHeldBytes(_ count: Int) { reads.queue.heldBytes += count - exchange(&heldBytes, with: count) }

  private func end(_ state: State) {
    self.state = state
    reads.deliver(self)
  }

  override func carrierLeft() {
    if case .answered = state { return }
    queueAgain()
  }

  private func queueAgain() {
    state = .queued
    attempt += 1
    carrier = nil
    page = KeyPage.Builder(revision: 0)
    setHeldBytes(0)
    reads.queue.release(self)
    if !requests.isEmpty { reads.queue.add(self) }
  }

  override func step() -> Bool {
    switch state {
    case .queued, .running: return false
    case .postponed:
      carrier?.calls.cancel()
      expectedBytes = Limits.KeyReads.pageBytes
      queueAgain()
      return false
    case .ended(let error): return conclude(error)
    case .answered(let result, let outcome):
      if release(Limits.KeyReads.repliesPerStep, to: { $0.readEnded(result, outcome) }) { return true }
      state = .queued
      setHeldBytes(0)
      return false
    }
  }

  private func conclude(_ error: RPCStatus?) -> Bool {
    guard let carrier else { return false }
    let outcome: InnerCalls.Outcome = carrier.calls.outcome
    carrier.calls.cancel()
    if let error, carrier.discardToken(after: error), exchange(&mayRenewToken, with: false) {
      begin()
      return false
    }
    reads.queue.release(self)
    let built: KeyPage.Builder = exchange(&page, with: KeyPage.Builder(revision: 0))
    if let error {
      state = .answered(.failure(error), outcome)
    } else {
      state = .answered(.success(reads.pages.page(built, for: carrier.query, outcome.head)), outcome)
    }
    return true
  }
}
