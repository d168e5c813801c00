import EtcdBase
import EtcdHTTP
import EtcdProxyHistory
import EtcdTelemetry
import EtcdWire

/// Asks the process at the other end of one connection for its `ClusterIdentity`. No step needs a permission or a quorum.
///
/// Members of this release answer `GET /history`. Go etcd and earlier releases name their cluster ID only in the header of a gRPC reply,
/// and with authentication they refuse every unary call without one. A watch is refused with a header, so the probe asks for a watch of
/// an empty range. A learner serves no watches, and is asked for its status instead.
package final class IdentityProbe: CallHandler {
  package enum Step: Sendable { case page, watch, status }

  package struct Finding {
    package var identity: ClusterIdentity = ClusterIdentity()
    /// `GET /history` has given the identity.
    var isFromPage: Bool = false
    /// A later answer on the same connection may differ: a proxy has answered, or a member that has no history yet.
    package var mayChange: Bool = false
    /// The endpoint closes an HTTP/1.1 connection after each reply.
    var closesConnection: Bool = false
    /// The member says that this port serves only gRPC.
    var refusesHTTP: Bool = false
    /// Nil if the endpoint does not know `--identity-proxies`. It holds only for the connection that was asked.
    var listing: IdentityFields.Listing?
  }

  /// Marks the request. A proxy answers it with the identity that it serves, and does not forward it.
  package static let field: String = "etcd-proxy-check"
  /// Opens the request on the connection. It gets the method's path, or nil for `GET /history` with these fields.
  package typealias Open = (_ method: String?, HeaderList, any CallHandler) -> Call?

  private var steps: ArraySlice<Step>
  private let open: Open
  private var call: Call?
  private var body: Bytes = []
  private var finding: Finding = Finding()
  private var done: ((Finding?) -> Void)?

  /// Tries the steps until one gives an identity. Calls `done` once, perhaps from here; with nil if the connection was lost.
  package init(
    _ steps: [Step] = [.page, .watch, .status], open: @escaping Open, _ done: @escaping (Finding?) -> Void
  ) {
    self.steps = steps[...]
    self.open = open
    self.done = done
    begin()
  }

  /// `done` is not called.
  package func cancel() {
    done = nil
    call.take()?.cancel()
  }

  private func begin() {
    body = []
    switch steps.first {
    case nil: return finish(finding)
    case .page: call = open(nil, [Self.field: "true"], self)
    case .watch:
      call = open("/etcdserverpb.Watch/Watch", HeaderList(), self)
      let empty: WatchCreateRequest = WatchCreateRequest(key: "b".bytes, rangeEnd: "a".bytes)
      call?.sendMessage(WatchRequest(requestUnion: .createRequest(empty)).encoded())
      call?.finish()
    case .status:
      call = open("/etcdserverpb.Maintenance/Status", HeaderList(), self)
      call?.sendMessage([])
      call?.finish()
    }
    if call == nil { finish(nil) }
  }

  private func next() {
    call.take()?.cancel()
    steps = steps.dropFirst()
    begin()
  }

  private func finish(_ finding: Finding?) {
    call.take()?.cancel()
    done.take()?(finding)
  }

  package func callBody(_ call: Call, _ bytes: UnsafeRawBufferPointer) {
    guard call === self.call else { return }
    if body.count + bytes.count <= Limits.Page.bodyBytes { body.append(contentsOf: bytes) }
    call.consumed(bytes.count)
    // A watch does not end by itself.
    guard steps.first != .page, body.count >= 5 else { return }
    let length: Int = body[1..<5].reduce(0) { $0 << 8 | Int($1) }
    guard body.count >= 5 + length else { return }
    let message: Bytes = Bytes(body[5..<5 + length])
    let header: ResponseHeader? =
      steps.first == .watch
      ? (try? WatchResponse(decoding: message))?.header : (try? StatusResponse(decoding: message))?.header
    finding.identity = ClusterIdentity(cluster: header?.clusterID)
    finish(finding)
  }

  package func callEnded(_ call: Call) {
    guard call === self.call else { return }
    self.call = nil
    guard steps.first == .page else {
      return EndpointRole(refusal: call.grpcStatus.message) == nil ? finish(finding) : next()
    }
    finding.closesConnection = call.headers.has("connection", "close")
    finding.listing = call.headers[IdentityFields.listing].flatMap { IdentityFields.Listing(rawValue: $0) }
    finding.refusesHTTP = call.status == 421 && body.elementsEqual(GRPC.onlyGRPC.utf8)
    guard call.status == 200, let json = try? JSONValue(parsing: body),
      json["cluster"] != nil || call.headers.contains(Self.field)
    else { return next() }
    finding.identity = ClusterIdentity(json: json)
    finding.isFromPage = true
    finding.mayChange =
      finding.identity.history == nil
      || [Self.field, ConnectionPool.memberField].contains { call.headers.contains($0) }
    finish(finding)
  }

  package func callFailed(_ call: Call, _ failure: CallFailure) {
    guard call === self.call else { return }
    self.call = nil
    // Go's gRPC server resets a request that is no gRPC.
    if case .reset = failure { next() } else { finish(nil) }
  }
}
