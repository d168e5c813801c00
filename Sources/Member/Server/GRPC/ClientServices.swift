import Base
import Config
import Event
import HTTP
import Services
import StateMachine
import Wire

/// The gRPC services of a member and the parts that they share. The client port and the peer port each have a dispatcher over
/// them.
final class ClientServices {
  /// What the services need of their member. They refer to it unowned.
  struct Host {
    unowned let requests: any MemberRequests
    unowned let status: any ReplicaStatus
    unowned let leader: any LeaderClient
    unowned let changes: any ClusterChanges
    unowned let storage: any StoreMaintenance
  }

  let authorizer: Authorizer
  let deferredMessages: DeferredMessages
  let hashes: HashQueue
  let watch: WatchService
  let maintenance: MaintenanceService
  let locks: LockDispatcher
  let renewals: LeaseRenewals
  private let health = HealthService()
  private let all: [any Service]
  private var dispatchers: [CallDispatcher] = []

  private unowned let status: any ReplicaStatus
  private let settings: Settings
  private let rights: CallerRights
  private let metrics: Metrics
  private let loop: EventLoop
  private let log: Log
  private let messageLimit: Int

  init(
    _ host: Host, _ responder: Responder, _ rights: CallerRights, stateMachine: StateMachine,
    authorizer: Authorizer, tokens: TokenProvider,
    settings: Settings,
    metrics: Metrics, loop: EventLoop, longWork: LongWork, log: Log
  ) {
    status = host.status
    self.authorizer = authorizer
    self.settings = settings
    self.rights = rights
    self.metrics = metrics
    self.loop = loop
    self.log = log
    messageLimit = settings.maxRequestBytes + Limits.Request.grpcOverheadBytes
    deferredMessages = DeferredMessages(
      authorizer, tokens: tokens, requests: host.requests, status: host.status, loop: loop)
    hashes = HashQueue(
      stateMachine.store,
      CompactionHashes(store: stateMachine.store, isEnabled: settings.compactHashCheck, log: log),
      loop: loop, metrics: metrics)
    watch = WatchService(
      store: stateMachine.store, hub: stateMachine.hub, rights: rights, status: host.status, loop: loop,
      messageLimit: messageLimit, readIndex: { [requests = host.requests] in requests.awaitReadIndex($0) })
    renewals = LeaseRenewals(requests: host.requests, status: host.status, leader: host.leader, loop: loop)
    locks = LockDispatcher(
      requests: host.requests, status: host.status, leases: renewals, stateMachine: stateMachine,
      authorizer: authorizer,
      internalWatches: watch.internalWatches, loop: loop, txnOperationLimit: settings.maxTxnOps)
    maintenance = MaintenanceService(
      requests: host.requests, status: host.status, changes: host.changes, maintenance: host.storage,
      stateMachine: stateMachine,
      authorizer: authorizer, scheduler: responder.scheduler, hashes: hashes, longWork: longWork,
      metrics: metrics,
      loop: loop,
      log: log)
    all = [
      KVService(
        requests: host.requests, status: host.status, responder: responder, store: stateMachine.store,
        rights: rights,
        limits: .init(requestBytes: settings.maxRequestBytes, txnOperations: settings.maxTxnOps)),
      watch,
      LeaseService(
        requests: host.requests, status: host.status, leader: host.leader, renewals: renewals,
        lessor: stateMachine.lessor,
        authorizer: authorizer,
        loop: loop,
        longWork: longWork),
      ClusterService(
        requests: host.requests, changes: host.changes, status: host.status, leader: host.leader,
        membership: stateMachine.membership,
        authorizer: authorizer,
        loop: loop),
      maintenance,
      AuthService(
        requests: host.requests, status: host.status, authorizer: authorizer, tokens: tokens,
        bcryptCost: settings.bcryptCost,
        loop: loop, log: log),
      health, LockService(requests: host.requests, status: host.status, dispatcher: locks),
      ElectionService(status: host.status, dispatcher: locks),
    ]
  }

  /// Serves gRPC, and JSON unless `--enable-grpc-gateway=false`.
  func clientDispatcher(
    pages: any ExchangeHandler, serving requests: CallDispatcher.Requests = .all
  ) -> CallDispatcher {
    dispatcher(
      pages: pages, gateway: settings.enableGateway ? Gateway(messageLimit: messageLimit) : nil,
      acceptsCertificateUsers: settings.clientTLS.requiresClientCertificate, serving: requests)
  }

  /// The peer port serves the same calls. As etcd 3.4 and 3.5: embed/etcd.go, servePeers.
  func peerDispatcher(pages: any ExchangeHandler) -> CallDispatcher {
    dispatcher(pages: pages, gateway: nil, acceptsCertificateUsers: false)
  }

  private func dispatcher(
    pages: any ExchangeHandler, gateway: Gateway?, acceptsCertificateUsers: Bool,
    serving requests: CallDispatcher.Requests = .all
  ) -> CallDispatcher {
    let dispatcher = CallDispatcher(
      services: all, pages: pages, gateway: gateway, status: status, rights: rights, deferral: deferredMessages,
      metrics: metrics.calls, loop: loop,
      options: .init(
        messageLimit: messageLimit, measuresCalls: settings.metrics == "extensive",
        acceptsCertificateUsers: acceptsCertificateUsers,
        slowCalls: SlowCallLog(settings.warningUnaryRequestDuration, log, at: loop.now) {
          [unowned status] in status.leaderID == 0
        }, requests: requests))
    dispatchers.append(dispatcher)
    return dispatcher
  }

  // MARK: Health

  /// Health checks fail while a full disk stalls the member, and with `--experimental-stop-grpc-service-on-defrag` during a
  /// defragmentation. Call it every turn.
  /// As etcd 3.5: etcdserver/api/v3rpc/health.go.
  func updateHealth(isStalled: Bool = false) {
    let isServing: Bool = !isStalled && (metrics.defragmentsUnderWay == 0 || !settings.stopsServingToDefragment)
    guard health.set(isServing: isServing) else { return }
    log.named("etcdserver/api/v3rpc")(
      isServing ? .info : .warning, "grpc service status changed", LogField("service", ""),
      LogField("status", isServing ? "SERVING" : "NOT_SERVING"))
  }

  // MARK: Calls that the member ends

  /// Ends the calls whose deadline has passed.
  func endExpiredCalls(now: Instant) { for dispatcher in dispatchers { dispatcher.endExpiredCalls(now: now) } }

  /// Ends the streams of clients that require a leader.
  func endLeaderBoundCalls() { for dispatcher in dispatchers { dispatcher.endLeaderBoundCalls() } }
}
