import Base
import Config
import Event
import HTTP
import Services
import StateMachine
import Telemetry
import Transport
import V2Tree
import Wire

/// The v2 API of the client ports (`--enable-v2`): its pages and their common parts.
/// As etcd 3.4: etcdserver/api/v2http.
final class V2API: V2KeyServer {
  let settings: Settings
  let memberID: MemberID
  let clusterID: ClusterID
  let stateMachine: StateMachine
  let appendStats: AppendStats
  let loop: EventLoop
  let longWork: LongWork
  let log: Log
  unowned let raft: any ReplicaStatus
  unowned let members: any ClusterChanges
  private unowned let proposer: any Proposer

  private(set) var watches: V2Watches!
  private(set) var listings: V2Listings!
  private(set) var auth: V2AuthStore!
  private(set) var authorizer: V2Authorizer!
  var metrics = V2Metrics()

  /// The objects behind the interfaces must outlive this one.
  init(
    settings: Settings, member: MemberID, cluster: ClusterID, stateMachine: StateMachine,
    appendStats: AppendStats,
    loop: EventLoop, longWork: LongWork, log: Log, raft: any ReplicaStatus, proposer: any Proposer,
    members: any ClusterChanges, passwords: any PasswordChecks, passwordPool: PasswordPool
  ) {
    self.settings = settings
    memberID = member
    clusterID = cluster
    self.stateMachine = stateMachine
    self.appendStats = appendStats
    self.loop = loop
    self.longWork = longWork
    self.log = log.named("etcdserver/api/v2http")
    self.raft = raft
    self.proposer = proposer
    self.members = members
    watches = V2Watches(self)
    listings = V2Listings(self)
    auth = V2AuthStore(self, passwordPool, log: log.named("etcdserver/auth"))
    authorizer = V2Authorizer(self, passwords)
  }

  var tree: V2Store { stateMachine.v2 }
  var keys: V2Keys { V2Keys(self, watches) }

  // MARK: Pages

  func install(in table: inout PageTable) {
    let formLimit = settings.maxRequestBytes * Limits.V2.formBytesPerRequestByte + Limits.V2.formOverheadBytes
    let keys = V2Page([.head, .get, .put, .post, .delete], bodyLimit: formLimit) { [unowned self] in
      self.keys.handle($0)
    }
    for path in [V2Keys.prefix, V2Keys.prefix + "/"] { table[path] = Self.route(keys) }
    installMembers(in: &table)
    installStats(in: &table)
    installAuth(in: &table)
    if settings.servesDiscovery { V2DiscoveryService(self, bodyLimit: formLimit).install(in: &table) }
  }

  private func installMembers(in table: inout PageTable) {
    let members = V2Page([.get, .post, .delete, .put], bodyLimit: Limits.Page.bodyBytes) { [unowned self] in
      V2MembersPage(api: self).handle($0)
    }
    for path in [V2MembersPage.prefix, V2MembersPage.prefix + "/"] { table[path] = Self.route(members) }
    table["/v2/machines"] = Self.route(
      V2Page([.get, .head]) { [unowned self] in V2MembersPage(api: self).listClientURLs($0) })
  }

  private func installStats(in table: inout PageTable) {
    table["/v2/stats/store"] = Self.route(
      V2Page([.get]) { [unowned self] in V2StatsPages(api: self).store($0) })
    table["/v2/stats/self"] = Self.route(V2Page([.get]) { [unowned self] in V2StatsPages(api: self).own($0) })
    table["/v2/stats/leader"] = Self.route(
      V2Page([.get]) { [unowned self] in V2StatsPages(api: self).leader($0) })
  }

  private func installAuth(in table: inout PageTable) {
    // The allowed methods depend on the rest of the path, so these pages check them.
    let any: [HTTP.Method] = [.get, .head, .put, .post, .delete, .options, .patch, .other]
    let prefix = V2AuthPages.prefix
    let users = V2Page(any, bodyLimit: Limits.V2.authBodyBytes) { [unowned self] in
      V2AuthPages(api: self).users($0)
    }
    let roles = V2Page(any, bodyLimit: Limits.V2.authBodyBytes) { [unowned self] in
      V2AuthPages(api: self).roles($0)
    }
    for end in ["", "/"] {
      table[prefix + "/users" + end] = Self.route(users)
      table[prefix + "/roles" + end] = Self.route(roles)
    }
    table[prefix + "/enable"] = Self.route(
      V2Page([.get, .put, .delete]) { [unowned self] in V2AuthPages(api: self).enable($0) })
  }

  private static func route(_ page: V2Page) -> Route { Route(method: nil, answer: .handler(page)) }

  // MARK: The tree

  var raftPosition: (index: UInt64, term: UInt64) { (raft.committedIndex, raft.term) }

  func admit(_ request: V2Request, toKey key: String, _ call: V2Call, _ done: @escaping (Bool) -> Void) {
    authorizer.authorize(call, toKey: key, recursive: request.recursive, isWrite: call.isWrite, done)
  }

  func readLarge(_ request: V2Request, _ call: V2Call, began: Instant) { listings.read(request, call, began) }

  /// Executes a request: a plain read at once, a read with `quorum` after a read index, any other through the log.
  func execute(
    _ request: V2Request, isLarge: (() -> Void)? = nil, _ done: @escaping (Result<V2Event, V2Error>) -> Void
  ) {
    if request.method == "GET" || request.method == "HEAD" { return read(request, isLarge: isLarge, done) }
    if request.method == "QGET" {
      return proposer.awaitReadIndex { [self] failure in
        if let failure { return done(.failure(V2Error(.raftInternal, cause: failure.message))) }
        read(request, isLarge: isLarge, done)
      }
    }
    if proposer.refusesWrites, request.method != "DELETE" {
      return done(.failure(V2Error(.raftInternal, cause: RPCStatus.noSpace.message)))
    }
    proposer.propose(request, isOwn: false) { outcome in
      switch outcome {
      case .event(let event): done(.success(event))
      case .readable: self.read(request, isLarge: isLarge, done)
      case .failure(let error): done(.failure(error))
      case .done: done(.failure(V2Error(.raftInternal, cause: "received response with no Event/Watcher")))
      case .unknownMethod: done(.failure(V2Error(.raftInternal, cause: "etcdserver: unknown method")))
      }
    }
  }
}
