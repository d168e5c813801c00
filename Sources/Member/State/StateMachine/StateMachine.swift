import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdV2Tree
import EtcdWatchers
import EtcdWire

// StateMachine: the replicated state, and how entries change it.
//
// Its main types are `StateMachine`, which applies entries, `AuthStore` and `ClusterMembership`. The keys are in MVCC and V2Tree.
//
// The module is pure: the same entries in the same order give the same rows on every member. It knows disks only as a `Backend`.
// It never reads a clock: the caller passes the time, and no stored state depends on it.

/// Everything that log entries change: keys, leases, alarms, members, users and the v2 tree. It also owns the
/// watchers, which get each change when it is applied.
package final class StateMachine {
  package private(set) var backend: any Backend
  package let store: Store
  package let lessor: Lessor
  package let alarms: Alarms
  package let membership: ClusterMembership
  package let v2: V2Store
  package let hub: WatchHub
  package let auth: AuthStore
  /// The rule for ranges in transactions (issue 18667). A cluster of one checks them. So does one of version
  /// 3.7. Any other may have members of Go's that do not, and all members must follow the same rule. Only the members
  /// that the log has added up to the entry count: a member that joins later knows further ones while it replays the log.
  var skipsTopLevelRanges: Bool { membership.loggedCount > 1 && !membership.isAtLeast(.v37) }

  /// Term of the entry at the consistent index, as far as the backend knows it.
  var storedTerm: UInt64 = 0
  package let quota: Quota
  /// Gets the cost of a write that exceeds the quota, and returns true if a compaction may make room. It affects only the alarm, not what is written.
  package var requestSpace: (Int) -> Bool = { _ in false }
  /// Set by each entry that needs space, even if an alarm refuses it. The owner resets it.
  package var hasNewWrite: Bool = false
  /// Changes of the last applied entry, without those of large deletions.
  package private(set) var changes: [Change] = []

  /// Rule: no option may change what an entry writes. Members of one cluster may differ in their options, and tools
  /// replay a log without knowing them. An option may change replies, and what is only in memory. `OptionTests` checks it.
  ///
  /// Go's etcd forces two exceptions, each of one field that no other entry reads. `hashPassword` decides the hash of a
  /// password that came as clear text. `LessorOptions.persistsCheckpoints` decides whether a lease's row has its last
  /// checkpoint: members of Go's without that flag would never clear one that they got in a snapshot.
  ///
  /// `ClusterMembership.maxLearners` decides about additions that do not carry their limit, as in Go's etcd. So it is no option here.
  package struct Options: Sendable {
    package var lessor = LessorOptions()
    package var quota: Quota
    package var watchProgressInterval = TimeSpan.seconds(600)
    /// Seeds the watch index and the interval of progress reports. No stored state depends on it.
    package var seed: UInt64
    package var tokens = TokenKind.simple(ttl: .seconds(300))
    /// Hashes passwords in entries of members of 3.4. Without a hash, the user cannot sign in by password.
    package var hashPassword: PasswordHasher = { _ in nil }
    package init(quota: Quota, seed: UInt64) {
      self.quota = quota
      self.seed = seed
    }
  }

  /// Reads the content of the backend. `v2` is the tree of the last raft snapshot, or an empty one.
  package init(backend: any Backend, v2: V2Store, membership: ClusterMembership, options: Options) {
    self.backend = backend
    self.v2 = v2
    self.membership = membership
    quota = options.quota
    lessor = Lessor(backend: backend, options: options.lessor)
    store = Store(backend: backend, leases: lessor)
    alarms = Alarms(backend: backend)
    auth = AuthStore(
      backend: backend, membership: membership, tokens: options.tokens, hashPassword: options.hashPassword)
    hub = WatchHub(
      revision: store.currentRevision, compactedRevision: store.compactRevision, seed: options.seed,
      progressInterval: options.watchProgressInterval)
    store.hub = hub
    readTerm()
  }

  /// Installs a leader's snapshot: its store, and the v2 tree with the members in it. Afterwards `arrived` holds the
  /// old content, which takes a while to free.
  package func install(_ arrived: LoadedSnapshot, v2 data: Bytes) throws(V2RecoveryError) {
    backend = arrived.backend
    try v2.recover(data)
    membership.use(backend)
    try membership.recover()
    lessor.install(arrived.lessor)
    store.install(arrived.store)
    alarms.restore(from: backend)
    auth.install(backend)
    hub.restored(revision: store.currentRevision, compactedRevision: store.compactRevision)
    readTerm()
  }

  // MARK: Entries

  /// Applies one committed entry. Entries come in order, each once. After a crash, entries at or below the backend's
  /// consistent index come again. They change only what is not stored in the backend.
  ///
  /// - Parameter decoded: the request that the entry's data decodes to, if the caller already has it.
  /// - Parameter needsReply: true if a caller on this member waits for the reply to this request number.
  package func apply(
    _ entry: Entry, decoded: consuming InternalRaftRequest? = nil, now: Instant, needsReply: (UInt64) -> Bool
  ) -> Applied {
    if entry.term != storedTerm { storeTerm(of: entry) }
    changes.removeAll(keepingCapacity: true)
    let isNew = entry.index > backend.consistentIndex
    if isNew { backend.consistentIndex = entry.index }
    switch entry.type {
    case .normal: return applyNormal(entry, decoded, isNew: isNew, now: now, needsReply: needsReply)
    case .confChange: return applyConfChange(entry)
    // etcd 3.4 never proposes other types, but any client of the peer port could.
    default: return Applied(requestID: 0, result: .failed(.unreadableEntry))
    }
  }

  private func applyNormal(
    _ entry: Entry, _ decoded: consuming InternalRaftRequest?, isNew: Bool, now: Instant,
    needsReply: (UInt64) -> Bool
  ) -> Applied {
    guard let data = entry.data, !data.isEmpty else { return Applied(requestID: 0, result: .nothing) }
    // A v2 request can never be decoded as the other type.
    if case nil = decoded { decoded = try? InternalRaftRequest(decoding: data) }
    guard let request = consume decoded else {
      guard let old = try? V2Request(decoding: data) else {
        return Applied(requestID: 0, result: .failed(.unreadableEntry))
      }
      return applyV2(old)
    }
    if case .v2(let old)? = request.body { return applyV2(old) }
    let damagedReads: Int = store.damagedReads
    let id = request.id != 0 ? request.id : request.header?.id ?? 0
    guard let body = request.body, !applyMembership(body) else {
      return Applied(requestID: id, result: .nothing)
    }
    guard isNew else { return Applied(requestID: id, result: .nothing) }
    var applied = Applied(requestID: id, result: .nothing)
    do throws(RPCStatus) {
      if auth.isEnabled { try permit(body, request.header) }
      try refuseUnderAlarm(body)
      let fits: Bool = tolerates(cost: Quota.cost(body))
      applied.result = try apply(body, now: now, needsReply: needsReply(id))
      applied.exceedsQuota = !fits
      if store.damagedReads != damagedReads { applied.result = .failed(.applied(but: .damagedValue)) }
    } catch {
      // Other members have applied this entry. Skipping it would make this copy differ from theirs.
      if error == .damagedValue, membership.members.count(where: { !$0.isWitness }) > 1 {
        damaged("an entry of the log depends on a damaged value")
      }
      applied.result = .failed(store.damagedReads == damagedReads ? error : .damagedValue)
    }
    publishChanges()
    return applied
  }

  private func publishChanges() {
    if store.isDeleting, let span: ClosedRange<Key> = store.deferredSpan.take() {
      hub.leaveToHistory(span)
      if changes.isEmpty { hub.follow(to: store.currentRevision) }
    }
    if !changes.isEmpty { hub.publish(changes, into: &hub.output) }
  }

  /// If it throws, nothing has changed.
  private func apply(
    _ body: InternalRaftRequest.Body, now: Instant, needsReply: @autoclosure () -> Bool
  ) throws(RPCStatus) -> ApplyResult {
    switch body {
    case .put(let put): return .put(try store.put(put, into: &changes))
    case .deleteRange(let delete):
      return .deleteRange(store.deleteRange(delete, needsReply: needsReply(), into: &changes))
    case .txn(let txn):
      let rules = TxnRules(skipsTopLevelRanges: skipsTopLevelRanges, needsReply: needsReply())
      let formerRevision: Int64 = store.currentRevision
      let result = try store.txn(txn, rules: rules, into: &changes)
      guard let error = result.rangeError else { return .txn(result.response) }
      return .failed(store.currentRevision == formerRevision ? error : .applied(but: error))
    case .compaction(let compaction):
      try store.compact(at: compaction.revision)
      hub.compacted(to: store.compactRevision)
      return .compaction(CompactionResponse(header: ResponseHeader(revision: store.currentRevision)))
    case .leaseGrant(let grant): return try self.grant(grant, now: now)
    case .leaseRevoke(let revoke): return try self.revoke(LeaseID(revoke.id))
    case .leaseCheckpoint(let request):
      for point in request.checkpoints {
        lessor.checkpoint(
          LeaseID(point.id), remainingTTL: point.remainingTTL, isStored: membership.isAtLeast(.v36))
      }
      return .nothing
    case .alarm(let alarm): return .alarm(try self.alarm(alarm))
    default: return try applyAuth(body, now: now)
    }
  }

  /// Bytes that count against the quota: those in use, not the size of the file.
  package var sizeBytes: Int64 { backend.sizeInUseBytes }

  /// True if a request of this cost fits. Checked before it is proposed, and again when it is applied. A write that
  /// no longer fits then still succeeds, because members differ in size and quota: see `Applied.exceedsQuota`.
  package func admits(cost: Int) -> Bool { quota.admits(cost: cost, sizeBytes: sizeBytes) }

  private func tolerates(cost: Int) -> Bool {
    if cost > 0 { hasNewWrite = true }
    return admits(cost: cost) || requestSpace(cost)
  }

  /// As etcd 3.4: etcdserver/apply.go, applierV3Capped; etcdserver/corrupt.go, applierV3Corrupt.
  private func refuseUnderAlarm(_ body: InternalRaftRequest.Body) throws(RPCStatus) {
    let isFull = alarms.isActive(.nospace)
    let isCorrupt = alarms.isActive(.corrupt)
    guard isFull || isCorrupt else { return }
    if Quota.cost(body) > 0 { hasNewWrite = true }
    switch body {
    case .put, .leaseGrant:
      throw isCorrupt ? .corrupt : .noSpace
    case .txn(let txn):
      if isCorrupt { throw .corrupt }
      let isOverlooked: Bool = membership.version == .v34 && Quota.hasOnlyNestedPuts(body)
      if Quota.cost(txn) > 0, !isOverlooked { throw .noSpace }
    case .range, .deleteRange, .compaction, .leaseRevoke:
      if isCorrupt { throw .corrupt }
    default: break
    }
  }

  // MARK: Leases

  private func grant(_ request: LeaseGrantRequest, now: Instant) throws(RPCStatus) -> ApplyResult {
    do throws(LeaseError) {
      let ttl = try lessor.grant(LeaseID(request.id), ttl: request.ttl, now: now)
      return .leaseGrant(
        LeaseGrantResponse(header: ResponseHeader(revision: store.currentRevision), id: request.id, ttl: ttl))
    } catch { throw RPCStatus(error) }
  }

  /// Removes the lease and its keys, in one revision and one batch.
  private func revoke(_ id: LeaseID) throws(RPCStatus) -> ApplyResult {
    do throws(LeaseError) {
      try lessor.revoke(id)
      store.deleteKeys(of: id, into: &changes)
      return .leaseRevoke(LeaseRevokeResponse(header: ResponseHeader(revision: store.currentRevision)))
    } catch { throw RPCStatus(error) }
  }

  // MARK: Alarms

  private func alarm(_ request: AlarmRequest) throws(RPCStatus) -> AlarmResponse {
    let member = MemberID(request.memberID)
    switch request.action {
    case .get: return AlarmResponse(alarms: alarms.active(request.alarm))
    // As etcd 3.5: an alarm without a type is none.
    case .activate where request.alarm == .none: return AlarmResponse()
    case .activate: return AlarmResponse(alarms: [alarms.activate(request.alarm, by: member)])
    case .deactivate:
      return AlarmResponse(alarms: alarms.deactivate(request.alarm, by: member).map { [$0] } ?? [])
    default: return AlarmResponse()
    }
  }
}

extension RPCStatus {
  /// An entry that no member proposes. It changes nothing on any member. Go's members panic there.
  package static let unreadableEntry = RPCStatus(
    .internalError, "etcdserver: an entry of the log is no request")

  package init(_ error: LeaseError) {
    switch error {
    case .notFound: self = .leaseNotFound
    case .exists: self = .leaseExists
    case .ttlTooLarge: self = .leaseTTLTooLarge
    }
  }
}
