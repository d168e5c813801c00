import EtcdBase
import EtcdWire

/// Takes a lock or wins an election, holds it for a while, and releases it. If the call takes long, the client gives up on it and calls
/// again with the same lease, possibly at another endpoint.
final class LockClient {
  private static let lockName: Bytes = Keys.root + "lock".bytes
  private static let electionName: Bytes = Keys.root + "office".bytes

  /// The lease has a connection of its own, which survives the failover of a call.
  private let session: Caller
  private let caller: Caller
  private var renewals: Stream?
  private var renewedAt: Instant = now

  init(_ name: String) {
    let accepts: (ServerHost) -> Bool = { !$0.traits.isReadOnly && !$0.traits.isIsolated }
    session = Caller(name + "'s session", user: "root", accepts: accepts)
    caller = Caller(name, user: "root", accepts: accepts)
  }

  static func isCleanup(_ txn: TxnRequest) -> Bool {
    guard txn.compare.first?.target == .mod, case .requestDeleteRange(let delete) = txn.leaves.first else {
      return false
    }
    return delete.key.starts(with: lockName) || delete.key.starts(with: electionName)
  }

  func run() {
    while world.hasTraffic {
      switch session.grant(ttl: 5) {
      case .failure(let failure):
        session.recover(from: failure)
        session.wait(atMost: .milliseconds(200))
      case .success(let lease):
        if chance.oneIn(2) { lock(with: lease) } else { campaign(with: lease) }
        renewals.take()?.cancel()
        if let failure = session.revoke(lease) { session.recover(from: failure) }
      }
    }
    session.disconnect()
    caller.disconnect()
  }

  private func lock(with lease: Int64) {
    guard
      let (response, attempt): (LockResponse, Attempt) = acquire(
        "/v3lockpb.Lock/Lock", lease: lease, { LockRequest(name: caller.local(Self.lockName), lease: lease) })
    else { return }
    let key = attempt.endpoint.traits.namespace + response.key
    hold(key, lease: lease, attempt)
    let _: (Reply<UnlockResponse>, _) = caller.call(
      "/v3lockpb.Lock/Unlock", UnlockRequest(key: caller.local(key)))
  }

  private func campaign(with lease: Int64) {
    guard
      let (response, attempt): (CampaignResponse, Attempt) = acquire(
        "/v3electionpb.Election/Campaign", lease: lease,
        { CampaignRequest(name: caller.local(Self.electionName), lease: lease, value: "candidate".bytes) }),
      let leader = response.leader
    else { return }
    let observer = caller.start(
      "/v3electionpb.Election/Observe", LeaderRequest(name: leader.name), timeout: nil)
    let _: (Reply<ProclaimResponse>, _) = caller.call(
      "/v3electionpb.Election/Proclaim", ProclaimRequest(leader: leader, value: "leader".bytes))
    let (reply, query): (Reply<LeaderResponse>, _) = caller.call(
      "/v3electionpb.Election/Leader", LeaderRequest(name: leader.name))
    if let found = reply.value?.kv {
      checkLeader(
        found, query, in: truth.window(of: query, staleSeconds: reply.value?.header?.staleSeconds ?? 0))
    }
    hold(attempt.endpoint.traits.namespace + leader.key, lease: lease, attempt)
    while let found = (observer.takeMessage() as LeaderResponse?)?.kv {
      checkLeader(found, observer.attempt, in: 0...truth.index)
    }
    observer.cancel()
    let _: (Reply<ResignResponse>, _) = caller.call(
      "/v3electionpb.Election/Resign", ResignRequest(leader: leader))
  }

  private func checkLeader(_ found: KeyValue, _ attempt: Attempt, in window: ClosedRange<Int>) {
    let stored = found.prefixed(by: attempt.endpoint.traits.namespace)
    expect(
      truth.explains(window) {
        $0.pairs.filter { $0.key.starts(with: Self.electionName) }.min { $0.createRevision < $1.createRevision }
          == stored
      },
      "\(attempt) is told of a leader that did not lead in \(truth.describe(window)): \(shown(found))")
  }

  private func acquire<Response: WireMessage>(_ method: String, lease: Int64, _ request: () -> some WireMessage)
    -> (Response, Attempt)?
  {
    for number in 0..<6 where world.hasTraffic {
      let stream = caller.start(method, request(), timeout: nil)
      let end = now + chance.span(upTo: chance.among(.milliseconds(20), .seconds(1), .seconds(4)))
      while !caller.wait(atMost: min(end - now, .milliseconds(200)), until: { stream.isOver }), now < end {
        renew(lease)
      }
      switch caller.finish(stream) as Reply<Response> {
      case .success(let response): return (response, stream.attempt)
      case .failure(let failure):
        say("\(stream.attempt): \(method) with lease \(lease) fails: \(failure)")
        if number == 0, failure.cause == .gaveUp, chance.oneIn(3) { awaitCleanup(of: lease, stream.attempt) }
        caller.recover(from: failure)
      }
    }
    return nil
  }

  /// Without faults, a canceled call removes its key, unless it has acquired the lock.
  private func awaitCleanup(of lease: Int64, _ attempt: Attempt) {
    func isWaiting(in state: State) -> Bool {
      guard let own = state.pairs.first(where: { $0.lease == lease }) else { return false }
      return state.pairs.contains {
        $0.key.starts(with: own.key.prefix(Self.lockName.count)) && $0.createRevision < own.createRevision
      }
    }
    caller.wait(atMost: .milliseconds(100))
    guard isWaiting(in: truth.state) else { return }
    for _ in 0..<10 where !truth.state.keys(of: lease).isEmpty {
      caller.wait(atMost: .milliseconds(300))
      renew(lease)
    }
    expect(
      truth.state.keys(of: lease).isEmpty || !world.isCalm(since: attempt.sentAt),
      "\(attempt) was canceled, and has left its key")
  }

  private func hold(_ key: Bytes, lease: Int64, _ attempt: Attempt) {
    truth.locks.acquired(key, lease: lease, by: attempt)
    for _ in 0..<chance.among(1, 4, 12) {
      caller.wait(atMost: chance.span(upTo: .milliseconds(500)))
      renew(lease)
    }
    truth.locks.release(key)
  }

  private func renew(_ lease: Int64) {
    guard now - renewedAt > .seconds(1) else { return }
    renewedAt = now
    if let failure = session.renew(lease, on: &renewals, timeout: .milliseconds(500)).failure {
      session.recover(from: failure)
    }
  }
}
