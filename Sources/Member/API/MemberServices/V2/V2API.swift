import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMonitoring
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdV2Tree
import EtcdWire

/// The v2 API of the client ports (`--enable-v2`): its pages and their common parts.
/// As etcd 3.4: etcdserver/api/v2http.
package final class V2API: V2KeyServer {
  let member: MemberContext
  let appendStats: AppendStats
  let log: Log
  unowned let members: any ClusterChanges
  private unowned let requests: any ClientRequests
  private let v3Authorizer: Authorizer
  package var metrics: V2Metrics = V2Metrics()

  // Lazy: each of these refers back to this object.
  private(set) lazy var watches: V2Watches = V2Watches(self)
  private lazy var watchReview: V2WatchReview = V2WatchReview(self)
  private lazy var listings: V2Listings = V2Listings(self)
  private(set) lazy var auth: V2AuthStore = V2AuthStore(
    self, v3Authorizer.passwords, log: member.log.named("etcdserver/auth"))

  /// The objects behind the interfaces must outlive this one.
  package init(
    _ member: MemberContext, requests: any ClientRequests, members: any ClusterChanges,
    _ v3Authorizer: Authorizer, _ appendStats: AppendStats
  ) {
    self.member = member
    self.appendStats = appendStats
    log = member.log.named("etcdserver/api/v2http")
    self.members = members
    self.requests = requests
    self.v3Authorizer = v3Authorizer
  }

  package var loop: EventLoop { member.loop }
  package var tree: V2Store { member.stateMachine.v2 }
  package var clusterID: ClusterID { member.status.clusterID }
  var authorizer: V2Authorizer { V2Authorizer(api: self, passwords: v3Authorizer) }
  var keys: V2Keys { V2Keys(self, watches) }

  // MARK: Pages

  package func install(in table: inout PageTable) {
    let formLimit =
      member.settings.maxRequestBytes * Limits.V2.formBytesPerRequestByte + Limits.V2.formOverheadBytes
    let members: V2MembersPage = V2MembersPage(api: self)
    let stats: V2StatsPages = V2StatsPages(api: self)
    let auth: V2AuthPages = V2AuthPages(api: self)
    // The allowed methods of users and roles depend on the rest of the path, so these pages check them.
    let any: [EtcdHTTP.Method] = [.get, .head, .put, .post, .delete, .options, .patch, .other]
    let trees: [String: V2Page] = [
      V2Keys.prefix: V2Page([.head, .get, .put, .post, .delete], bodyLimit: formLimit, keys.handle),
      V2MembersPage.prefix: V2Page(
        [.get, .post, .delete, .put], bodyLimit: Limits.Page.bodyBytes, members.handle),
      V2AuthPages.prefix + "/users": V2Page(any, bodyLimit: Limits.V2.authBodyBytes, auth.users),
      V2AuthPages.prefix + "/roles": V2Page(any, bodyLimit: Limits.V2.authBodyBytes, auth.roles),
    ]
    for (path, page) in trees {
      table[path] = page.route
      table[path + "/"] = page.route
    }
    table["/v2/machines"] = V2Page([.get, .head], members.listClientURLs).route
    table["/v2/stats/store"] = V2Page([.get], stats.store).route
    table["/v2/stats/self"] = V2Page([.get], stats.own).route
    table["/v2/stats/leader"] = V2Page([.get], stats.leader).route
    table[V2AuthPages.prefix + "/enable"] = V2Page([.get, .put, .delete], auth.enable).route
    if member.settings.servesDiscovery {
      V2DiscoveryService(api: self).install(in: &table, bodyLimit: formLimit)
    }
  }

  // MARK: The tree

  package var raftPosition: (index: UInt64, term: UInt64) { (member.status.committedIndex, member.status.term) }

  package func admit(_ request: V2Request, toKey key: String, _ call: V2Call, _ done: @escaping (Bool) -> Void)
  {
    let isRecursive: Bool = request.recursive
    guard request.wait, !request.quorum else {
      return authorizer.authorize(call, toKey: key, recursive: isRecursive, isWrite: call.isWrite, done)
    }
    authorizer.authorize(call, toKey: key, recursive: isRecursive, isWrite: call.isWrite) { [self] isAllowed in
      done(isAllowed)
      if !call.isOver { watchReview.add(call, key: key, isRecursive: isRecursive) }
    }
  }

  /// Sends the events of this turn, after ending the watches that have lost their permission.
  package func deliverEvents() {
    watchReview.reviewIfUsersChanged()
    watches.deliver()
  }

  package func readLarge(_ request: V2Request, _ call: V2Call, began: Instant) {
    listings.read(request, call, began)
  }

  /// Executes a request: a plain read at once, a read with `quorum` after a read index, any other through the log.
  package func execute(
    _ request: V2Request, isLarge: (() -> Void)? = nil, _ done: @escaping (Result<V2Event, V2Error>) -> Void
  ) {
    if request.method == "GET" || request.method == "HEAD" { return read(request, isLarge: isLarge, done) }
    if request.method == "QGET" {
      return member.proposer.awaitReadIndex { [self] failure in
        if let failure { return done(.failure(V2Error(.raftInternal, cause: failure.message))) }
        read(request, isLarge: isLarge, done)
      }
    }
    if requests.refusesWrites, request.method != "DELETE" {
      return done(.failure(V2Error(.raftInternal, cause: RPCStatus.noSpace.message)))
    }
    member.proposer.propose(request, isOwn: false) { outcome in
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
