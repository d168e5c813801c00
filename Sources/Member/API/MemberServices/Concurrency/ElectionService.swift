import EtcdBase
import EtcdHTTP
import EtcdInterfaces
import EtcdServices
import EtcdStateMachine
import EtcdWatchers
import EtcdWire

/// The Election RPCs. As etcd 3.4: etcdserver/api/v3election/election.go.
final class ElectionService: Service {
  static let name = "v3electionpb.Election"
  private unowned let status: any ReplicaStatus
  private let dispatcher: LockDispatcher
  /// The open Observe calls. Bounded by the streams of all connections.
  private var observing: ObjectTable<ServerCall> = ObjectTable()

  init(status: any ReplicaStatus, dispatcher: LockDispatcher) {
    self.status = status
    self.dispatcher = dispatcher
  }

  func receive(_ message: ByteSpan, for call: ServerCall) throws(RPCStatus) {
    switch call.method.name {
    case "Campaign":
      let request = try decode(CampaignRequest.self, message)
      dispatcher.begin(
        LockWaiter(.campaign(request.value), name: request.name, lease: request.lease), for: call)
    case "Proclaim": try proclaim(decode(ProclaimRequest.self, message), call)
    case "Leader": leader(try decode(LeaderRequest.self, message), call)
    case "Observe": observe(try decode(LeaderRequest.self, message), call)
    case "Resign": try resign(decode(ResignRequest.self, message), call)
    default: throw .unknownMethod(call.method.name, of: Self.name)
    }
  }

  func cancelled(_ call: ServerCall) {
    if let observeCall = call.state as? ObserveCall { return observeCall.cancelled() }
    dispatcher.cancelled(call)
  }

  func drained(_ call: ServerCall) { (call.state as? ObserveCall)?.drained() }

  /// Fails the Observe calls whose user may no longer read their election.
  func failRevoked() {
    for call in observing.values { (call.state as? ObserveCall)?.failIfRevoked() }
  }

  // MARK: Leaders

  /// Sets a new value for the leader's key. Without a lease the key gets one of 60 seconds, as in 3.4.
  private func proclaim(_ request: ProclaimRequest, _ call: ServerCall) throws(RPCStatus) {
    guard let leader = request.leader else { throw .leaderMissing }
    if leader.lease != 0 { return proclaim(request.value, leader, lease: leader.lease, call) }
    dispatcher.grantLease(LockRecipe.sessionSeconds, for: call) { [self] lease, failure in
      if let failure { return call.fail(LockRecipe.error(failure)) }
      proclaim(request.value, leader, lease: lease, call)
    }
  }

  private func proclaim(_ value: Bytes, _ leader: LeaderKey, lease: Int64, _ call: ServerCall) {
    let txn = LockRecipe.proclamation(key: leader.key, revision: leader.rev, value: value, lease: lease)
    dispatcher.propose(txn, for: call) { response, header, failure in
      if let failure { return call.fail(LockRecipe.error(failure)) }
      guard response.succeeded else { return call.fail(.electionNotLeader) }
      call.reply(ProclaimResponse(header: header))
    }
  }

  /// Succeeds for a client that does not lead any more, too.
  private func resign(_ request: ResignRequest, _ call: ServerCall) throws(RPCStatus) {
    guard let leader = request.leader else { throw .leaderMissing }
    dispatcher.propose(LockRecipe.removal(key: leader.key, revision: leader.rev), for: call) {
      _, header, failure in
      if let failure { return call.fail(LockRecipe.error(failure)) }
      call.reply(ResignResponse(header: header))
    }
  }

  private func leader(_ request: LeaderRequest, _ call: ServerCall) {
    dispatcher.findOldest(request.name, for: call) { leader, header, failure in
      if let failure { return call.fail(LockRecipe.error(failure)) }
      guard let leader else { return call.fail(.electionNoLeader) }
      call.reply(LeaderResponse(header: header, kv: leader))
    }
  }

  private func observe(_ request: LeaderRequest, _ call: ServerCall) {
    let id = ObjectIdentifier(call)
    let observeCall = ObserveCall(LeaderObserver(name: request.name), call, status, dispatcher) {
      [weak self] in
      self?.observing[id] = nil
    }
    call.state = observeCall
    observing[id] = call
    observeCall.start()
  }
}

/// An Observe call and its watch: performs the effects of its `LeaderObserver`.
private final class ObserveCall {
  private var observer: LeaderObserver
  /// Unowned: the call owns this object.
  private unowned let call: ServerCall
  private unowned let status: any ReplicaStatus
  private let dispatcher: LockDispatcher
  private let onEnd: () -> Void
  private var watch: Int64?
  /// The first read has succeeded. Before that, this member may not have applied the entry that grants the permission.
  private var isAdmitted: Bool = false
  /// Nil if the call was admitted while authentication was off.
  private var user: Credential?

  init(
    _ observer: LeaderObserver, _ call: ServerCall, _ status: any ReplicaStatus, _ dispatcher: LockDispatcher,
    onEnd: @escaping () -> Void
  ) {
    self.onEnd = onEnd
    self.observer = observer
    self.call = call
    self.status = status
    self.dispatcher = dispatcher
  }

  deinit { onEnd() }

  func start() { perform(observer.start()) }
  func cancelled() { perform(observer.cancelled()) }
  func drained() { perform(observer.drained()) }

  func failIfRevoked() {
    guard isAdmitted else { return }
    let access: StandingAccess = dispatcher.authorizer.standingAccess(of: &user, call)
    if let refusal = access.refusal(toRead: LockRecipe.keys(observer.name)) {
      perform(observer.failed(refusal))
    }
  }

  private func perform(_ effects: [LeaderObserver.Effect]) {
    for effect in effects {
      switch effect {
      case .read: read()
      case .watch(let key, let end, let from, let putsOnly): watch(key, end, from, putsOnly)
      case .unwatch: unwatch()
      case .send(let response): call.send(response)
      case .refuse(let status): call.fail(status)
      }
    }
  }

  private func read() {
    dispatcher.findOldest(observer.name, for: call) { [self, call] leader, header, failure in
      if call.isFinished { return }
      if let failure { return perform(observer.failed(failure)) }
      isAdmitted = true
      // Identifies the user while the token is valid. Permissions may also have changed during a long search.
      failIfRevoked()
      perform(observer.leaderRead(leader, header: header))
    }
  }

  private func watch(_ key: Bytes, _ end: Bytes, _ from: Int64, _ putsOnly: Bool) {
    unwatch()
    watch = dispatcher.internalWatches.watch(key, end, from: from, options: putsOnly ? .noDeletes : []) {
      [weak self] event in self?.received(event)
    }
  }

  private func unwatch() {
    if let watch { dispatcher.internalWatches.cancel(watch) }
    watch = nil
  }

  private func received(_ event: InternalWatches.Event) {
    guard case .changes(let changes, let revision) = event else {
      watch = nil
      return perform(observer.watchLost())
    }
    // A change may replace this watch by another, which receives the later changes itself.
    let current = watch
    // Any Watch request delivers the waiting events, and may come before the review at the end of the turn.
    failIfRevoked()
    for change in changes where watch == current {
      guard let pair = try? KeyValue(decoding: change.record) else { broken("a change without its record") }
      // As etcd 3.4: the first leader comes with the revision that created it, later values with that of the watch.
      let header = status.header(revision: observer.isAwaiting ? pair.modRevision : revision)
      perform(
        observer.changed(pair, isDelete: change.isDelete, header: header, canSend: call.exchange.canSend))
    }
  }
}
