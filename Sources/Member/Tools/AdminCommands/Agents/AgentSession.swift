import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdProcess
import EtcdV3Support
import EtcdWire

/// The cluster as `register` and `follow` use it: they run for months, outlast every outage, and log only changes of their state.
final class AgentSession {
  let client: Client
  /// The command has done its job once. From then on no error ends it.
  private(set) var isReady: Bool = false
  /// Ends the wait for a call.
  var isCutShort: () -> Bool = { false }
  private let timeout: TimeSpan
  private var needsLogin: Bool = true
  /// The last line that was logged about each subject.
  private var states: [String: String] = [:]

  /// - Parameter timeout: for one attempt at one endpoint.
  init(_ invocation: Invocation, timeout: TimeSpan) throws(Failure) {
    invocation.logsFailedAttempts = false
    invocation.reconnectSeconds = Limits.Agent.reconnectSeconds
    client = try invocation.unsignedClient(for: invocation.endpoints())
    self.timeout = timeout
  }

  var loop: EventLoop { client.loop }

  // MARK: Calls

  func call<Query, Reply>(_ unary: Unary<Query, Reply>, _ query: Query) throws(RPCFailure) -> Reply {
    try logIn()
    let hadToken: Bool = !client.token.isEmpty
    // A login that fails in the middle of a call leaves the client without a token.
    defer { needsLogin = hadToken && client.token.isEmpty }
    return try attempt { client.call(unary, query, deadline: $0, $1) }
  }

  /// Each renewal has a stream of its own, so that none stays with a member that has frozen.
  func renew(_ lease: Int64) throws(RPCFailure) -> LeaseKeepAliveResponse {
    var streams: [RPC] = []
    defer { for stream in streams { stream.cancel() } }
    return try attempt { deadline, done in
      // It stays open until the reply, because Go's gRPC proxy cancels a stream whose requests have ended.
      streams.append(
        client.open(
          EtcdRPC.leaseKeepAlive, RPCOptions(deadline: deadline, requiresLeader: true),
          onMessage: { done(Client.decode(Bytes($0))) }, onEnd: { done(.failure($0 ?? RPCFailure(.noLeader))) })
      )
      streams.last?.send(LeaseKeepAliveRequest(id: lease))
    }
  }

  private func logIn() throws(RPCFailure) {
    guard needsLogin else { return }
    try attempt { deadline, done in
      client.signIn(deadline: deadline) { done($0.map { .failure($0) } ?? .success(())) }
    }
    needsLogin = false
  }

  /// Calls take turns among the endpoints, so this tries each once. All callers' requests are safe to repeat.
  private func attempt<Reply>(_ start: (Instant, @escaping (Result<Reply, RPCFailure>) -> Void) -> Void)
    throws(RPCFailure) -> Reply
  {
    var remaining: Int = client.router.endpointCount
    while true {
      var result: Result<Reply, RPCFailure>?
      start(loop.clock + timeout) { result = result ?? $0 }
      loop.turn { result != nil || isCutShort() }
      remaining -= 1
      switch result {
      case nil: throw RPCFailure(RPCStatus(.cancelled, "context canceled"))
      case .success(let reply)?: return reply
      case .failure(let failure)?:
        guard remaining > 0, failure.status.isOutage, failure.unusable.isEmpty else { throw failure }
      }
    }
  }

  // MARK: Reports

  /// Logs the line, unless the subject was in this state already. The line itself names the state by default.
  func report(_ subject: String, state: String? = nil, isNews: Bool = false, _ line: String) {
    guard states.updateValue(state ?? line, forKey: subject) != state ?? line || isNews else { return }
    Output.errorLine(line)
  }

  /// An outage is one state, however its error changes.
  func report(_ failure: RPCFailure) {
    guard !isCutShort() else { return }
    if failure.status.isOutage {
      report("cluster", state: "outage", "the cluster is unavailable: \(failure.explained)")
    } else {
      report("cluster", "the cluster refuses a request: \(failure.explained)")
    }
  }

  func reportContact() {
    if states.removeValue(forKey: "cluster") != nil { Output.errorLine("the cluster is available again") }
  }

  /// Tells systemd, once.
  func reportReady() { if !exchange(&isReady, with: true) { Notify.ready() } }
}

extension RPCFailure {
  /// The same request would fail again until somebody changes the command line or the cluster's users.
  var isLasting: Bool {
    [.permissionDenied, .invalidArgument, .unimplemented].contains(status.code) && !means(.authOldRevision)
      || status.needsOperator && !means(.invalidAuthToken)
      || !unusable.isEmpty && unusable.allSatisfy(\.isLasting)
  }
}

extension Invocation {
  /// The two arguments of `register` or `follow`, and the command after `--`, which may be empty.
  func argumentsAndCommand(_ usage: String) throws(Failure) -> (
    first: Argument, second: Argument, command: [Argument]
  ) {
    let command: [Argument] = Array(words.drop { $0 != "--" }.dropFirst())
    guard arguments.count == 2 + command.count else { throw .badArguments(usage) }
    guard !command.isEmpty || !words.contains("--") else { throw .badArguments("a command must follow --") }
    return (arguments[0], arguments[1], command)
  }
}
