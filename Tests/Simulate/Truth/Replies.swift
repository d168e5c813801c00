import EtcdBase
import EtcdWire

// Checks of replies against docs/guarantees.md and the outage table of docs/mirror.md.
extension Truth {
  /// The indexes of the states that a reply may show.
  ///
  /// - Parameter staleSeconds: the age that the reply admits to; 0 if it has no such mark.
  func window(of attempt: Attempt, mayBeStale: Bool = false, staleSeconds: UInt64 = 0) -> ClosedRange<Int> {
    guard staleSeconds > 0 else { return (mayBeStale ? 0 : attempt.floor)...index }
    let traits = attempt.endpoint.traits
    let age = TimeSpan.seconds(Int64(staleSeconds))
    guard
      let limit = traits.staleLimit.map({ mayBeStale ? max($0, traits.maxStaleness) : $0 })
        ?? (mayBeStale ? traits.maxStaleness : nil)
    else {
      finding("\(attempt) gets a stale reply without --stale")
    }
    // The age is rounded up.
    expect(
      age <= limit + .seconds(1),
      "\(attempt) gets a reply that is \(staleSeconds) s old, which is above the limit")
    checkHasOutage(attempt)
    return window(of: attempt, age: age)
  }

  func window(of attempt: Attempt, age: TimeSpan) -> ClosedRange<Int> {
    (attempt.endpoint.mayMisjudgeAge ? 0 : index(at: attempt.sentAt - age.withDrift))...index
  }

  /// Whether a state in the window explains a reply.
  func explains(_ window: ClosedRange<Int>, _ matches: (State) -> Bool) -> Bool {
    window.reversed().contains { matches(steps[$0].state) }
  }

  /// - Parameter txn: with the keys as the members store them.
  func check(_ txn: TxnRequest, _ reply: Reply<TxnResponse>, of attempt: Attempt) {
    switch reply {
    case .success(let response): check(txn, response, of: attempt)
    case .failure(let failure): check(txn, failure, of: attempt)
    }
  }

  private func check(_ txn: TxnRequest, _ response: TxnResponse, of attempt: Attempt) {
    let header = response.header ?? ResponseHeader()
    let traits = attempt.endpoint.traits
    // A single range may also come from the proxy's cache.
    let isFromMirror =
      traits.hasMirror && !attempt.isAnsweredByMember && txn.onlyReads
      && (!txn.compare.isEmpty || header.staleSeconds > 0)
    var window = window(of: attempt, mayBeStale: txn.mayBeStale, staleSeconds: header.staleSeconds)
    if isFromMirror, txn.mayBeStale, header.staleSeconds == 0 {
      window = self.window(of: attempt, age: traits.maxStaleness)
    }
    let found = response.normalized(namespace: traits.namespace)
    let isExplained = window.reversed().contains { index in
      var state = steps[index].state
      // Stale data can be that of a revision that has since been compacted.
      if txn.mayBeStale || header.staleSeconds > 0 { state.compacted = -1 }
      // A leasing proxy replies with the header of the request that acquired the key.
      guard traits.usesLeasing || (0...1).contains(header.revision - state.revision),
        let (expected, events) = try? state.run(txn, past: pairs(atRevision:)), expected == found,
        traits.usesLeasing || state.revision == header.revision
      else { return false }
      return events.isEmpty || index < self.index && steps[index + 1].events.filter(Keys.isOfClients) == events
    }
    expect(
      isExplained,
      "\(attempt): no state in \(describe(window)) explains the reply \(shown(response)) to \(shown(txn))")
    counts.add(txn.onlyReads ? "reads" : "writes")
    if header.staleSeconds > 0 { counts.add("stale reads") }
    if txn.onlyReads, !attempt.isRangeStream || header.staleSeconds == 0 || isFromMirror {
      attempt.endpoint.checkOrder(
        of: header, isFromMirror: isFromMirror, isSerializable: txn.mayBeStale, attempt)
    }
    if !txn.onlyReads { attempt.endpoint.noteWrite(at: header.revision, attempt) }
    if header.staleSeconds > 0, txn.namesKeys {
      checkAccess(of: attempt, atRevision: header.revision) { $0.permits(attempt.user, txn) }
    }
    guard !txn.mayBeStale, header.staleSeconds == 0, txn.namesKeys else { return }
    // A mirror caches permissions for less than a second.
    let first =
      txn.onlyReads && traits.maxStaleness > .zero ? index(at: attempt.sentAt - .seconds(1)) : attempt.floor
    checkPermitted(attempt, in: first...index) { $0.permits(attempt.user, txn) }
  }

  private func check(_ txn: TxnRequest, _ failure: Failure, of attempt: Attempt) {
    say("\(attempt): the request was \(shown(txn))")
    if failure.isDefinite { refuse(txn.putValues, because: "\(attempt): \(failure)") }
    if failure.meansApplied { counts.add("applied writes without a response") }
    let window = window(
      of: attempt, mayBeStale: txn.mayBeStale || txn.onlyReads && attempt.endpoint.traits.staleLimit != nil)
    checkRefusal(failure, of: attempt, in: window, isPermitted: { $0.permits(attempt.user, txn) }) {
      state throws(State.Refusal) in
      _ = try state.run(txn, past: pairs(atRevision:))
    }
  }

  func check(_ response: LeaseTimeToLiveResponse, ofLease id: Int64, _ attempt: Attempt) {
    guard response.grantedTTL > 0 else { return checkGone(id, attempt) }
    let window = window(of: attempt)
    let namespace = attempt.endpoint.traits.namespace
    let keys = Set(response.keys.map { namespace + $0 })
    expect(
      explains(window) { $0.leases[id]?.ttl == response.grantedTTL }
        && explains(window) { Set($0.keys(of: id).filter { $0.starts(with: namespace) }) == keys },
      "\(attempt): no state in \(describe(window)) explains \(shown(response))")
  }

  func checkGone(_ lease: Int64, _ attempt: Attempt) {
    expect(
      explains(window(of: attempt)) { $0.leases[lease] == nil },
      "\(attempt) is told that the live lease \(lease) is gone")
  }

  /// A request has succeeded, so its user must have had a valid token and the permissions.
  func checkPermitted(_ attempt: Attempt, in window: ClosedRange<Int>, _ isPermitted: (State) -> Bool) {
    expect(
      explains(window) { !$0.access.isEnabled || !attempt.isTokenRevoked(in: $0) && isPermitted($0) },
      "\(attempt) succeeds without a valid token or the permission, in \(describe(window))")
  }

  /// An error that follows from the state must be linearizable too.
  func checkRefusal(
    _ failure: Failure, of attempt: Attempt, in window: ClosedRange<Int>,
    isPermitted: (State) -> Bool = { !$0.access.isEnabled },
    _ run: (inout State) throws(State.Refusal) -> Void
  ) {
    let isExplained: Bool
    switch failure.message {
    case Failure.permissionDenied: isExplained = explains(window) { !isPermitted($0) }
    case Failure.userEmpty: isExplained = attempt.user.isEmpty && explains(window, \.access.isEnabled)
    case Failure.invalidToken:
      isExplained =
        world.mayHaveLostToken(issuedAfter: attempt.tokenRequestedAt)
        || explains(window) { attempt.mayTokenBeRevoked(in: $0) }
        || attempt.endpoint.traits.cachesCredentials && !world.isCalm(since: attempt.sentAt)
    default:
      guard let refusal = State.Refusal(rawValue: failure.message) else { return }
      isExplained = explains(window) { state in
        var state = state
        do throws(State.Refusal) { try run(&state) } catch { return error == refusal }
        return false
      }
    }
    counts.add("refusals")
    expect(isExplained, "\(attempt): no state in \(describe(window)) explains the error \(failure)")
  }

  func describe(_ window: ClosedRange<Int>) -> String {
    "entries \(window) (revisions \(steps[window.lowerBound].state.revision)...\(steps[window.upperBound].state.revision))"
  }
}

extension TimeSpan {
  /// The longest and the shortest true time in which a machine's clock can advance by this span.
  var withDrift: TimeSpan { TimeSpan(nanoseconds: Int64(Double(nanoseconds) * (1 + 2 * Machine.largestDrift))) }
  var withoutDrift: TimeSpan {
    TimeSpan(nanoseconds: Int64(Double(nanoseconds) * (1 - 2 * Machine.largestDrift)))
  }
}
