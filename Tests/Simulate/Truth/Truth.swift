import EtcdBase
import EtcdWire

let truth: Truth = Truth()

/// What really happened: the committed log, replayed in the reference model.
///
/// The log is the only thing that the checks of clients take from the servers. It spares them the search for an order of the operations:
/// a reply is linearizable if it matches a state that was current at some time during its call.
final class Truth {
  struct Step {
    let state: State
    /// The changes by which this entry led to the state.
    let events: [KVEvent]
    /// When a member first knew that the entry is committed.
    let time: Instant
  }

  /// By log index.
  private(set) var steps: [Step] = [Step(state: State(), events: [], time: now)]
  let leases: LeaseTruth = LeaseTruth()
  let locks: LockTruth = LockTruth()
  var minimumTTL: Int64 = 2
  /// Each change of these users' passwords sets one that no client sends.
  var usersWithOtherPassword: Set<String> = []
  /// The values of each v2 key in order, with nil for a deletion.
  private(set) var v2History: [String: [String?]] = [:]
  /// The index of the entry that made each revision.
  private var revisionIndexes: [Int] = [0, 0]
  private var requestIDs: Set<UInt64> = []
  private var writtenValues: Set<Bytes> = []
  /// Values of writes whose error has told the client that they were not executed, with that error.
  private var refusedValues: [Bytes: String] = [:]

  var index: Int { steps.count - 1 }
  var state: State { steps[index].state }

  func index(ofRevision revision: Int64) -> Int { revisionIndexes[Int(revision)] }
  func pairs(atRevision revision: Int64) -> [KeyValue] { steps[index(ofRevision: revision)].state.pairs }
  /// The last entry that was committed at that time.
  func index(at time: Instant) -> Int { steps.lastIndex { $0.time <= time } ?? 0 }

  /// Clients never use a value twice, so a write can be recognized by it.
  func refuse(_ values: [Bytes], because error: String) {
    for value in values where !value.isEmpty {
      expect(!writtenValues.contains(value), "a write was executed, but has a definite error: \(error)")
      refusedValues[value] = error
    }
  }

  // MARK: Entries

  func append(_ entry: Entry) {
    var next = state
    var events: [KVEvent] = []
    if entry.type == .normal, let data = entry.data, !data.isEmpty {
      if let request = try? InternalRaftRequest(decoding: data), let body = request.body {
        events = apply(body, request.header ?? RequestHeader(), to: &next)
      } else if let request = try? V2Request(decoding: data) {
        apply(request, to: &next)
      }
    } else if entry.type == .confChange, let change = try? ConfChange(decoding: entry.data ?? []) {
      if change.type == .removeNode {
        next.memberIDs.remove(change.nodeID)
      } else if change.type != .updateNode {
        next.memberIDs.insert(change.nodeID)
      }
    }
    if next.revision > state.revision { revisionIndexes.append(steps.count) }
    steps.append(Step(state: next, events: events, time: now))
    for event in events {
      say(
        "committed at \(index): \(event.type == .put ? "put" : "delete") \(String(utf8: event.kv?.key ?? [])), revision \(next.revision)"
      )
      locks.changed(event)
    }
  }

  private func apply(_ body: InternalRaftRequest.Body, _ header: RequestHeader, to state: inout State)
    -> [KVEvent]
  {
    expect(
      header.id == 0 || requestIDs.insert(header.id).inserted, "request \(hex16(header.id)) is in the log twice"
    )
    let isCurrent = !state.access.isEnabled || header.authRevision >= state.access.revision
    func run(_ txn: TxnRequest) -> [KVEvent] {
      // No client deletes a lock's key with a transaction. A member retries an entry that has no user.
      expect(
        isCurrent || header.username.isEmpty || !LockClient.isCleanup(txn),
        "the cleanup of a canceled call is refused, because users have changed")
      guard isCurrent, state.permits(header.username, txn), !state.lacksSpace(for: txn),
        let (_, events) = try? state.run(state.writingPart(of: txn), past: pairs(atRevision:))
      else { return [] }
      noteWrites(of: txn.putValues.filter { value in events.contains { $0.kv?.value == value } })
      return events
    }
    switch body {
    case .put(let put): return run(TxnRequest(only: .requestPut(put)))
    case .deleteRange(let delete): return run(TxnRequest(only: .requestDeleteRange(delete)))
    case .txn(let txn): return run(txn)
    case .compaction(let compaction): try? state.compact(at: compaction.revision)
    case .v2(let request): apply(request, to: &state)
    case .clusterVersionSet(let request): state.clusterVersion = request.ver
    case .leaseGrant(let grant) where state.leases[grant.id] == nil && state.fullMembers.isEmpty:
      state.leases[grant.id] = State.Lease(ttl: max(grant.ttl, minimumTTL), grantIndex: steps.count)
    case .leaseCheckpoint(let request):
      for point in request.checkpoints { state.leases[point.id]?.hasCheckpoint = point.remainingTTL > 0 }
    case .leaseRevoke(let revoke):
      let needsNoPermission = state.keys(of: revoke.id).isEmpty || state.access.isRoot(header.username)
      guard let lease = state.leases[revoke.id],
        needsNoPermission || isCurrent && state.permits(header.username, toUse: revoke.id)
      else { break }
      leases.ended(revoke.id, lease)
      return (try? state.revoke(revoke.id)) ?? []
    case .alarm(let alarm) where alarm.action == .activate:
      expect(
        alarm.alarm == .nospace || world.hasOddMember, "a member has raised CORRUPT, but no store is damaged")
      if alarm.alarm == .nospace { state.fullMembers.insert(alarm.memberID) }
    case .alarm(let alarm) where alarm.action == .deactivate && alarm.alarm == .nospace:
      state.fullMembers.remove(alarm.memberID)
    default:
      if !state.access.isEnabled || state.access.isRoot(header.username) {
        state.access.apply(body, at: steps.count)
      }
    }
    return []
  }

  private func apply(_ request: V2Request, to state: inout State) {
    if request.path == "/0/version", request.method == "PUT" { state.clusterVersion = request.val }
    guard request.path.hasPrefix("/1/app/"), request.method == "PUT" || request.method == "DELETE" else {
      return
    }
    let key = String(request.path.dropFirst("/1/app/".count))
    expect(requestIDs.insert(request.id).inserted, "v2 request \(hex16(request.id)) is in the log twice")
    let value = request.method == "PUT" ? request.val : nil
    guard request.prevValue.isEmpty || request.prevValue == state.v2Values[key],
      value != state.v2Values[key] || value != nil
    else { return }
    noteWrites(of: value.map { [$0.bytes] } ?? [])
    state.v2Values[key] = value
    v2History[key, default: []].append(value)
  }

  private func noteWrites(of values: [Bytes]) {
    for value in values where value.first == Values.mark {
      expect(
        writtenValues.insert(value).inserted,
        "the write of \(String(utf8: value.prefix(20))) was executed twice")
      if let error = refusedValues[value] {
        finding("a write was executed after a definite error: \(error)")
      }
    }
  }
}
