import EtcdBase
import EtcdCLI
import EtcdEvent
import EtcdInternalClient
import EtcdStateMachine
import EtcdWire

// Calls of the v3 API. Each waits for its reply.
extension Invocation {
  /// Starts a task for each item, all at once, and waits for all results. They are in the order of the items.
  package func gather<Item, Result>(_ items: [Item], _ start: (Item, @escaping (Result) -> Void) -> Void)
    -> [Result]
  {
    var results: [Result?] = items.map { _ in nil }
    var pending = items.count
    for (index, item) in items.enumerated() {
      start(item) { result in
        results[index] = .some(result)
        pending -= 1
      }
    }
    while pending > 0 { loop.turn(waits: true) }
    return results.compactMap { $0 }
  }

  /// Sends a request and waits for the reply. Without a deadline it may wait forever, as some commands of etcd 3.4 do.
  /// `deadline` is computed after the sign-in, which may take long.
  package func call<Query, Reply>(
    _ unary: Unary<Query, Reply>, _ query: Query, on client: Client? = nil,
    deadline: @autoclosure () -> Instant?
  ) throws(Failure) -> Result<Reply, RPCFailure> {
    let client = if let client { client } else { try self.client() }
    let result = loop.wait { client.call(unary, query, deadline: deadline(), $0) }
    return unary.method == EtcdRPC.status.method ? result : result.mapError { explaining($0, client) }
  }

  /// Adds a reason that the failure itself does not tell: a user without a password, or a secret that the server does not use; or after a timeout, by the member's status, that
  /// it has no leader.
  package func explaining(_ failure: RPCFailure, _ client: Client) -> RPCFailure {
    let settings = client.settings
    if failure.means(.userEmpty), !settings.user.isEmpty, settings.password.isEmpty {
      let cause: EndpointFailure = EndpointFailure(
        endpoint: settings.user, cause: .noPassword, reason: failure.status.message)
      return RPCFailure(failure.status, unusable: [cause])
    }
    if failure.means(.userEmpty), !settings.secretTLS.isEmpty, settings.user.isEmpty, client.token.isEmpty {
      var explained: RPCFailure = failure
      explained.hint =
        "this server does not accept the join secret in place of a user: give --user, and write http:// in front of endpoints without TLS"
      return explained
    }
    guard failure.isPastDeadline, failure.unusable.isEmpty else { return failure }
    let limit = loop.clock + Limits.Etcdctl.statusTimeout
    let status = loop.wait { client.call(EtcdRPC.status, StatusRequest(), deadline: limit, $0) }
    guard case .success(let reply) = status, reply.leader == 0 else { return failure }
    let member = "member \(hex16(reply.header?.memberID ?? 0))"
    let cause: EndpointFailure = EndpointFailure(
      endpoint: member, cause: .noLeader, reason: RPCStatus.noLeader.message)
    return RPCFailure(failure.status, isPastDeadline: true, unusable: [cause])
  }

  /// Sends a request and returns the reply. Throws `Error: …` with `code` if it fails. `text` describes the failure.
  /// Without `isTimed`, the request has a deadline only if `--command-timeout` is given.
  @discardableResult
  package func reply<Query, Reply>(
    _ unary: Unary<Query, Reply>, _ query: Query, code: ExitCode = .error, isTimed: Bool = true,
    text: (RPCFailure) -> String = \.explained
  ) throws(Failure) -> Reply {
    try call(unary, query, deadline: isTimed ? deadline : longDeadline).reply(code, text: text)
  }

  /// Changes a user or a role, by default without a deadline, and prints the reply. The simple format prints `line`.
  package func changeAuth<Query, Reply: AuthReply & JSONMessage>(
    _ unary: Unary<Query, Reply>, _ query: Query, _ line: String
  ) throws(Failure) {
    let changed: Reply = try reply(unary, query, isTimed: false)
    let printer: Printer = try printer()
    try printer.show(changed, line, fields: printer.headerFields(changed.header))
  }

  /// Sends a request without a deadline. A signal ends it.
  package func reply<Query, Reply>(
    _ unary: Unary<Query, Reply>, _ query: Query, _ interruption: Interruption
  ) throws(Failure) -> Reply {
    var result: Result<Reply, RPCFailure>?
    try client().call(unary, query, deadline: nil) { result = $0 }
    loop.turn { result != nil || interruption.isRaised }
    guard let result else { throw Interruption.failure }
    return try result.reply()
  }
}

extension Result where Failure == RPCFailure {
  /// The reply. Throws the failure with its causes.
  @discardableResult
  package func reply(_ code: ExitCode = .error, text: (Failure) -> String = \.explained) throws(EtcdCLI.Failure)
    -> Success
  {
    do throws(RPCFailure) { return try get() } catch { throw EtcdCLI.Failure(code, text(error)) }
  }
}

extension RPCFailure {
  /// A further line for a defragmentation that timed out on a connected endpoint; otherwise empty.
  package var defragmentAdvice: String {
    guard isPastDeadline || status.code == .deadlineExceeded, unusable.isEmpty else { return "" }
    return
      "\n  If the member received the request, the defragmentation continues, and the member logs its result. "
      + "To wait longer, raise --command-timeout"
  }
}

extension Invocation {
  /// The members with only the client URLs that this run may call.
  package func callable(members: [ClusterMember]) -> [ClusterMember] {
    members.map {
      var member: ClusterMember = $0
      member.clientURLs = callable($0.clientURLs)
      return member
    }
  }
}
