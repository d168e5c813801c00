import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdJoin
import EtcdJoinSecret
import EtcdTLS
import EtcdTransport

/// Sends recovery orders to the process at one endpoint. It needs no token, because a cluster without a quorum issues none.
///
/// A name may stand for several members, but challenges and uploads belong to one process. All requests therefore go to the address that
/// has replied first.
final class RecoveryClient {
  let endpoint: String
  private let loop: EventLoop
  private var settings: ClientSettings
  private let credentials: JoinCredentials?
  private let authorization: String
  private var address: SocketAddress?

  init(_ endpoint: String, _ invocation: Invocation) throws(Failure) {
    let client = try invocation.unsignedClient(for: [endpoint])
    (self.endpoint, loop, settings) = (endpoint, invocation.loop, client.settings)
    authorization = client.settings.user.isEmpty ? client.token : client.settings.basicAuthorization
    let flags = invocation.flags
    let file: String = try SecretFiles(flags).own
    credentials =
      file.isEmpty ? nil : try Failure.describing(code: .badArguments) { try JoinCredentials(forOrders: file) }
    if flags.isChanged("join-name") { settings.tls?.sharedName = flags.text("join-name") }
  }

  /// Needs no credentials.
  func greet() throws(Failure) -> CallOutcome<RecoveryReply> {
    try fetch("GET", [:], nil, timeout: Limits.Join.replyLifetime)
  }

  func attempt(_ order: RecoveryOrder, payload: Bytes = []) throws(Failure) -> CallOutcome<RecoveryReply> {
    let (greeting, body) = (try greet(), order.body(with: payload))
    guard case .answered(let first) = greeting else { return greeting }
    guard let challenge = first.challenge else { return .notUnderstood("its reply has no challenge") }
    let signatures = credentials?.signatures(of: body, replyingTo: challenge.bytes) ?? []
    var headers = HeaderList(RecoveryOrder.signatureField, values: signatures)
    if !authorization.isEmpty { headers.add("authorization", authorization) }
    return try fetch("PUT", headers, body, timeout: Limits.Join.orderTimeout * 2)
  }

  /// Throws unless the process has accepted the order.
  @discardableResult
  func send(_ order: RecoveryOrder, payload: Bytes = []) throws(Failure) -> RecoveryReply {
    let outcome = try attempt(order, payload: payload)
    if case .answered(let reply) = outcome, reply.refusal == nil { return reply }
    if case .noAnswer = outcome, order.isConfirmed {
      throw Failure(
        .error, explain(outcome) + ". The command may have taken effect: check with `etcdctl cluster status`")
    }
    throw Failure(.error, explain(outcome))
  }

  /// A `PUT` without a body, which signs its target in reply to the challenge at `path`. For `cluster init`, only a process that can still
  /// bootstrap has a challenge.
  func put(_ target: String, challengedAt path: String, timeout: TimeSpan) throws(Failure) -> CallOutcome<
    JSONValue
  > {
    var headers = HeaderList()
    if let credentials {
      let greeting = try fetch("GET", path, [:], nil, timeout: timeout)
      if case .noAnswer = greeting { return greeting }
      if case .answered(let json) = greeting, let challenge = RecoveryReply(json: json)?.challenge {
        headers = HeaderList(
          RecoveryOrder.signatureField,
          values: credentials.signatures(of: target.bytes, replyingTo: challenge.bytes))
      }
    }
    return try fetch("PUT", target, headers, nil, timeout: timeout)
  }

  func explain(_ outcome: CallOutcome<RecoveryReply>) -> String {
    switch outcome {
    case .answered(let reply): reply.refusal ?? "\(endpoint): the reply is incomplete"
    case .refused(status: 401, let reason):
      "\(endpoint): \(reason). Give --join-secret-file, or --user root at a member with data, or a peer certificate at a peer URL"
    case .refused(_, let reason), .noAnswer(let reason): "\(endpoint): \(reason)"
    case .notUnderstood:
      "\(endpoint) does not know this command: it is a proxy, Go etcd, or a release before 0.6.0"
    }
  }

  private func fetch(_ method: String, _ headers: HeaderList, _ body: Bytes?, timeout: TimeSpan) throws(Failure)
    -> CallOutcome<RecoveryReply>
  {
    try fetch(method, RecoveryOrder.path, headers, body, timeout: timeout).read { RecoveryReply(json: $0) }
  }

  private func fetch(_ method: String, _ path: String, _ headers: HeaderList, _ body: Bytes?, timeout: TimeSpan)
    throws(Failure) -> CallOutcome<JSONValue>
  {
    var outcome: CallOutcome<Bytes>?
    let fetch = try Failure.describing {
      try PageFetch(
        loop, settings, endpoint, path, method: method, headers: headers, body: body,
        address: address, timeout: timeout
      ) { outcome = $0 }
    }
    defer {
      // A peer port logs each handshake that takes it for a client port, and an upload has many requests.
      if let used = fetch.secretTLS { settings.secretTLS.trimPrefix { $0.material != used.material } }
    }
    while true {
      if let failure = fetch.failure, failure.cause == .unknownSecret {
        // Unlike a process that does not reply, this is not worth waiting for.
        return .refused(status: PeerGate.closedStatus, failure.explanation)
      }
      if let outcome {
        if case .noAnswer = outcome { dropFormerAddress() } else { address = fetch.address }
        return outcome.read { try? JSONValue(parsing: $0) }
      }
      loop.turn(waits: true)
    }
  }

  /// A member may return at another address, as a pod does.
  private func dropFormerAddress() {
    let named = ClientEndpoint(endpoint)
    guard let pinned = address, let port = named.port else { return }
    if !Resolver.addressesNow(of: named.host, port: port).contains(pinned) { address = nil }
  }
}
