import EtcdBackend
import EtcdBase
import EtcdEvent
import EtcdInterfaces
import EtcdMVCC
import EtcdStateMachine
import EtcdTransport
import EtcdWire

/// Runs the `UsageMeter` while proxies ask for usage, and answers them when it has caught up.
final class TenantUsage {
  typealias Done = (Result<Bytes, RPCStatus>) -> Void

  private struct Query {
    let accounts: [(account: PrefixAccount, leaseTag: Int64)]
    let keys: [Bytes]
    /// The reply must include this revision.
    let revision: Int64
    let deadline: Instant
    let done: Done
    /// The accounts before this one are scanned.
    var scannedCount: Int = 0
  }

  private let state: StateMachine
  private let loop: EventLoop
  /// Nil, like the timers, while nothing is measured.
  private var meter: UsageMeter?
  private var timers: [Timer] = []
  /// Bounded by `Limits.Ledger.openRequests`.
  private var waiting: [Query] = []
  private var isStepPosted: Bool = false

  init(_ member: MemberContext) { (state, loop) = (member.stateMachine, member.loop) }

  /// The prefixes that proxies are measuring at this member.
  var configured: [Bytes] {
    let now = loop.now
    return meter?.accounts.all.filter { now - $0.askedAt < Limits.Ledger.configuredTime }.map(\.prefix) ?? []
  }

  /// The accounts of these prefixes, which are measured from now on.
  func accounts(of prefixes: [Bytes]) throws(RPCStatus) -> [PrefixAccount] {
    let (meter, now) = (meter ?? start(), loop.now)
    return try prefixes.map { prefix throws(RPCStatus) in
      if let account = meter.account(of: prefix, now: now) { return account }
      throw RPCStatus(
        .resourceExhausted, "etcdserver: a member measures at most \(Limits.Ledger.prefixes) tenants")
    }
  }

  /// Calls `done` with the reply of `LedgerRoute.usage`, at the current revision or a later one.
  func measure(_ accounts: [PrefixAccount], leaseTags: [Int64], keys: [Bytes], _ done: @escaping Done) {
    waiting.append(
      Query(
        accounts: zip(accounts, leaseTags).map { ($0, $1) }, keys: keys, revision: state.store.currentRevision,
        deadline: loop.now + Limits.Ledger.waitTime, done: done))
    postStep()
  }

  private func start() -> UsageMeter {
    let meter = UsageMeter(state.store)
    self.meter = meter
    timers = [
      Timer(loop, every: Limits.Ledger.followInterval) { [unowned self] in postStep() },
      Timer(loop, every: Limits.Ledger.configuredTime) { [unowned self] in dropIdleAccounts(now: loop.now) },
    ]
    return meter
  }

  func dropIdleAccounts(now: Instant) {
    meter?.dropAccounts(idleFor: Limits.Ledger.idleTime, now: now)
    if meter?.accounts.all.isEmpty == true, waiting.isEmpty {
      (meter, timers, state.lessor.census) = (nil, [], nil)
    }
  }

  private func postStep() {
    if !exchange(&isStepPosted, with: true) { loop.post { [weak self] in self?.step() } }
  }

  private func step() {
    isStepPosted = false
    guard let meter else { return }
    let hasLeases = state.lessor.continueCensus(count: Limits.Ledger.sliceRows)
    let isReadable = !meter.wait.isPending && meter.step() && hasLeases
    for var query in exchange(&waiting, with: []) {
      query.scannedCount += query.accounts[query.scannedCount...].prefix { $0.account.unscanned == nil }.count
      let isDue = query.scannedCount == query.accounts.count || loop.now >= query.deadline
      if isDue, isReadable, meter.revision >= query.revision {
        answer(query, at: meter.revision)
      } else if loop.now >= query.deadline + .seconds(1) {
        query.done(.failure(.timeout))
      } else {
        waiting.append(query)
      }
    }
    if meter.wait.isPending {
      meter.wait.whenOver { [weak self] in self?.postStep() }
    } else if meter.hasWork || !hasLeases {
      postStep()
    }
  }

  private func answer(_ query: Query, at revision: Int64) {
    var reply = ByteWriter()
    reply.append(number: revision)
    reply.append(number: max(0, state.store.compactRevision))
    for (account, tag) in query.accounts {
      reply.append(number: account.unscanned == nil ? 1 : 0)
      guard account.unscanned == nil else { continue }
      reply.append(number: account.bytes)
      reply.append(number: account.keys)
      reply.append(number: state.lessor.census?[tag] ?? 0)
      reply.append(number: account.record ?? 0)
    }
    let (store, pin) = (state.store, state.store.pin(revision))
    appendSizes(of: query.keys[...], at: revision, generation: store.generation, to: reply.bytes) {
      store.unpin(pin)
      query.done($0)
    }
  }

  private func appendSizes(
    of keys: ArraySlice<Bytes>, at revision: Int64, generation: Int, to reply: Bytes, _ done: @escaping Done
  ) {
    let (store, wait) = (state.store, DiskWait())
    guard store.generation == generation, store.hasRows(from: revision) else { return done(.failure(.timeout)) }
    var (keys, budget) = (keys, Limits.Ledger.sliceRows)
    var sizes = ByteWriter()
    while budget > 0, let key = keys.first {
      guard let size = store.row(of: key, at: revision).map({ store.valueSize(at: $0, wait) }) ?? -1 else {
        break
      }
      sizes.append(number: size + 1)
      budget -= UsageMeter.cost(size)
      keys.removeFirst()
    }
    let reply = reply + sizes.bytes
    if keys.isEmpty { return done(.success(reply)) }
    let resume = { [self] in appendSizes(of: keys, at: revision, generation: generation, to: reply, done) }
    wait.isPending ? wait.whenOver { [loop] in loop.post(resume) } : loop.post(resume)
  }
}
