import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMonitoring
import EtcdPlatform
import EtcdServices
import EtcdStateMachine
import EtcdWire

/// The gRPC services of a member and the parts that they share. The client port and the peer port each have a dispatcher over
/// them.
package final class ClientServices {
  private let deferredMessages: DeferredMessages
  private let watch: WatchService
  package let defragmenter: Defragmenter
  package let ledger: LedgerService
  let locks: LockDispatcher
  private let elections: ElectionService
  /// The auth store's generation when the calls of Lock and Election were last checked.
  private var checkedGeneration: UInt64 = 0
  let renewals: LeaseRenewals
  private let authorizer: Authorizer
  private let health: HealthService
  private let all: [any Service]
  private var dispatchers: [CallDispatcher] = []
  private let member: MemberContext
  private let rights: CallerRights
  private let messageLimit: Int

  /// The objects behind the interfaces must outlive the services.
  package init(
    _ member: MemberContext, requests: any ClientRequests, leader: any LeaderClient,
    changes: any ClusterChanges,
    storage: any StoreMaintenance, _ authorizer: Authorizer, _ responder: Responder, _ hashes: HashQueue
  ) {
    let (state, settings): (StateMachine, Settings) = (member.stateMachine, member.settings)
    let attempts: LeaderAttempts = LeaderAttempts(member, leader)
    self.member = member
    self.authorizer = authorizer
    rights = CallerRights(users: state.auth, checks: authorizer)
    messageLimit = settings.maxRequestBytes + Limits.Request.grpcOverheadBytes
    deferredMessages = DeferredMessages(member, authorizer)
    watch = WatchService(
      store: state.store, hub: state.hub, rights: rights, status: member.status, loop: member.loop,
      messageLimit: Knob.watchFragmentBytes.value ?? messageLimit, readIndex: member.proposer.awaitReadIndex)
    renewals = LeaseRenewals(member, leader)
    locks = LockDispatcher(member, requests, authorizer, renewals, watch.internalWatches)
    elections = ElectionService(status: member.status, dispatcher: locks)
    defragmenter = Defragmenter(member, requests, storage)
    health = HealthService { member.status.isLeader }
    ledger = LedgerService(member, authorizer, storage)
    all = [
      KVService(
        requests: requests, status: member.status, responder: responder, store: state.store, rights: rights,
        limits: .init(requestBytes: settings.maxRequestBytes, txnOperations: settings.maxTxnOps)),
      watch,
      LeaseService(member, requests, authorizer, attempts, renewals),
      ClusterService(member, changes, authorizer, attempts),
      MaintenanceService(
        member, requests, changes, storage, authorizer, responder.scheduler, hashes, defragmenter),
      AuthService(member, requests, authorizer),
      health,
      LockService(status: member.status, dispatcher: locks),
      elections,
    ]
  }

  // MARK: Dispatchers

  /// Serves gRPC, and JSON unless `--enable-grpc-gateway=false`.
  package func clientDispatcher(
    pages: any ExchangeHandler, serving requests: CallDispatcher.Requests = .all
  ) -> CallDispatcher {
    dispatcher(
      pages: pages, gateway: member.settings.enableGateway ? Gateway(messageLimit: messageLimit) : nil,
      certificateUsers: authorizer.certificateUsers, serving: requests)
  }

  /// The peer port serves the same calls. As etcd 3.4 and 3.5: embed/etcd.go, servePeers.
  package func peerDispatcher(pages: any ExchangeHandler) -> CallDispatcher {
    dispatcher(pages: pages, gateway: nil, certificateUsers: CertificateUsers())
  }

  private func dispatcher(
    pages: any ExchangeHandler, gateway: Gateway?, certificateUsers: CertificateUsers,
    serving requests: CallDispatcher.Requests = .all
  ) -> CallDispatcher {
    let dispatcher = CallDispatcher(
      services: all, pages: pages, gateway: gateway, status: member.status, rights: rights,
      deferral: deferredMessages,
      metrics: member.metrics.calls, loop: member.loop,
      options: .init(
        messageLimit: messageLimit, measuresCalls: member.settings.metrics == "extensive",
        certificateUsers: certificateUsers,
        slowCalls: SlowCallLog(member.settings.warningUnaryRequestDuration, member.log, at: member.loop.now) {
          [unowned status = member.status] in status.leaderID == 0
        }, requests: requests, tracer: member.tracer))
    dispatchers.append(dispatcher)
    return dispatcher
  }

  // MARK: Steps of a turn

  /// Sends the lease renewals that have gathered.
  package func sendRenewals() { renewals.step() }

  /// Sends the events of this turn, after ending the calls that have lost their permission.
  package func deliverEvents() {
    if checkedGeneration != authorizer.stateMachine.auth.generation {
      checkedGeneration = authorizer.stateMachine.auth.generation
      elections.failRevoked()
      locks.failRevoked()
    }
    watch.deliver()
  }

  package var watchTimes: WatchTimes { watch.times }

  /// Gives locks to the next callers, and updates the health service.
  ///
  /// Health checks fail while the member cannot serve, and with `--experimental-stop-grpc-service-on-defrag` during a
  /// defragmentation. As etcd 3.5: etcdserver/api/v3rpc/health.go.
  package func settle(canServe: Bool) {
    locks.settle()
    let isServing: Bool =
      canServe && (member.metrics.defragmentsUnderWay == 0 || !member.settings.stopsServingToDefragment)
    guard health.set(isServing: isServing) else { return }
    member.log.named("etcdserver/api/v3rpc")(
      isServing ? .info : .warning, "grpc service status changed", LogField("service", ""),
      LogField("status", isServing ? "SERVING" : "NOT_SERVING"))
  }

  // MARK: Events of the member

  /// Ends the calls whose deadline has passed and, without a leader, the streams of clients that require one.
  package func tick(now: Instant, isLeaderLost: Bool) {
    for dispatcher in dispatchers { dispatcher.endExpiredCalls(now: now) }
    if isLeaderLost || !member.status.meets(.currentState) {
      for dispatcher in dispatchers {
        dispatcher.endLeaderBoundCalls { isLeaderLost || !member.status.meets($0.leaderNeed) }
      }
    }
    locks.tick(now: now)
  }

  package func stop() {
    locks.failWaiting(.stopped)
    authorizer.passwords.stop()
  }
}
