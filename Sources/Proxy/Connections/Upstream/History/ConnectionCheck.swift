import EtcdBase
import EtcdDiagnosis
import EtcdHTTP
import EtcdProxyHistory
import EtcdTelemetry
import EtcdWire

/// What the process at the other end of a connection says about itself. No step of the check needs a permission or a quorum. A member
/// never changes its history, so one check before the first request covers all requests on the connection.
///
/// Members of etcd-swift answer `GET /history`. Those of Go etcd name their cluster ID only in the header of a gRPC reply,
/// and with authentication they refuse every unary call without one. A watch is refused with a header, so the check asks for a watch of
/// an empty range. A learner serves no watches, and is asked for its status instead.
struct ConnectionCheck {
  /// Marks the request. A proxy answers it with the identity that it serves, and does not forward it.
  static let field: String = History.checkField

  var identity: ClusterIdentity = ClusterIdentity()
  /// `GET /history` has given the identity.
  private(set) var isFromPage: Bool = false
  /// An etcd-swift proxy has answered.
  private(set) var isProxy: Bool = false
  /// A later answer on the same connection may differ: a proxy has answered, or a member that has no history yet.
  private(set) var mayChange: Bool = false
  /// The connection also carries requests that are no gRPC. Without TLS, a Go member knows only gRPC over HTTP/2.
  private(set) var servesPages: Bool
  /// The endpoint closes an HTTP/1.1 connection after each reply.
  let closesConnection: Bool
  /// The member says that this port serves only gRPC.
  let refusesHTTP: Bool
  /// A member with a join secret has refused plain text.
  let expectsTLS: Bool
  /// Nil if the endpoint does not know `--identity-proxies`. It holds only for the connection that was asked.
  var listing: IdentityFields.Listing?
  /// The member that has answered; nil if a proxy or Go etcd has.
  var member: MemberID?
  /// If that member leads: the members that it has not heard for an election timeout.
  private(set) var lostMembers: [MemberID] = []

  init(status: Int, _ headers: HeaderList, _ body: Bytes) {
    closesConnection = headers.has("connection", "close")
    listing = headers[IdentityFields.listing].flatMap { IdentityFields.Listing(rawValue: $0) }
    refusesHTTP = status == 421 && body.elementsEqual(GRPC.onlyGRPC.utf8)
    expectsTLS = status == 400 && String(utf8: body).contains("etcdctl cert")
    servesPages = status == 404 && !headers.contains("grpc-status")
    guard status == 200, let json = try? JSONValue(parsing: body),
      json["cluster"] != nil || headers.contains(Self.field)
    else { return }
    (identity, isFromPage, servesPages) = (ClusterIdentity(json: json), true, true)
    isProxy = headers.contains(Self.field)
    mayChange = identity.history == nil || isProxy
    member = isProxy ? nil : json["member"].flatMap(MemberID.decoded)
    lostMembers = json["lost"].flatMap([MemberID].decoded) ?? []
  }

  /// Sends `GET /history`. Calls `done` once, with nil if the connection was lost.
  static func askForPage(
    _ target: MemberFetch.Target, timeout: TimeSpan? = nil, _ done: @escaping (Self?) -> Void
  ) {
    MemberFetch(History.path, [field: "true"], to: target).start(timeout: timeout) {
      // Go's gRPC server resets a request that is no gRPC.
      done($0.failure?.state.responds == false ? nil : Self(status: $0.status, $0.headers, $0.body))
    }
  }

  /// Checks a new connection. Calls `done` once, with nil if the connection was lost.
  static func run(on connection: UpstreamConnection, _ done: @escaping (Self?) -> Void) {
    askForPage(.connection(connection)) { page in
      guard var found = page, !found.isFromPage, !found.expectsTLS else { return done(page) }
      // An HTTP/2 connection that is open to the same port at the same time leads to the same process.
      let isHTTP2: Bool = connection.lane.isHTTP2
      askForCluster(isHTTP2 ? .connection(connection) : .pool(connection.pool, .check)) { identity in
        // An endpoint that does not speak gRPC has no identity. If its process has ended instead, so has the HTTP/1.1 connection.
        found.identity = identity ?? ClusterIdentity()
        done(identity == nil && isHTTP2 ? nil : found)
      }
    }
  }

  private static func askForCluster(_ target: MemberFetch.Target, _ done: @escaping (ClusterIdentity?) -> Void)
  {
    let empty = WatchRequest(
      requestUnion: .createRequest(WatchCreateRequest(key: "b".bytes, rangeEnd: "a".bytes)))
    let watch = MemberFetch("/etcdserverpb.Watch/Watch", message: empty.encoded(), to: target)
    // A watch does not end by itself.
    watch.onProgress = { if $0.message != nil { $0.finish() } }
    watch.start { reply in
      if reply.failure?.state.responds == false { return done(nil) }
      guard reply.failure != nil || EndpointRole(refusal: reply.callStatus?.message ?? "") != nil else {
        return done(
          ClusterIdentity(cluster: (try? WatchResponse(decoding: reply.message ?? []))?.header?.clusterID))
      }
      MemberFetch("/etcdserverpb.Maintenance/Status", message: [], to: target).start { reply in
        if reply.failure?.state.responds == false { return done(nil) }
        done(ClusterIdentity(cluster: (try? StatusResponse(decoding: reply.message ?? []))?.header?.clusterID))
      }
    }
  }
}
