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
  /// The endpoint that has sent the last reply. Calls and watches go there until it fails or is late.
  private(set) var endpoint: String?
  private let subject: String
  private let timeout: TimeSpan
  private var needsLogin: Bool = true
  /// The last line that was logged about each subject.
  private var states: [String: String] = [:]

  /// - Parameters:
  ///   - subject: names the key or the prefix in errors.
  ///   - timeout: for one call, at all endpoints together.
  ///   - waitsForDNS: if false, a failed lookup of SRV records is an error at once. Otherwise calls wait for the records.
  init(_ invocation: Invocation, subject: String, timeout: TimeSpan, waitsForDNS: Bool = true) throws(Failure) {
    invocation.logsFailedAttempts = false
    invocation.isLongLived = true
    client = try invocation.unsignedClient(looksUpLater: waitsForDNS)
    self.subject = subject
    self.timeout = timeout
  }

  var loop: EventLoop { client.loop }

  // MARK: Calls

  /// The request may be sent to several endpoints, so it must be safe to execute twice.
  func call<Query, Reply>(_ unary: Unary<Query, Reply>, _ query: Query, requiresLeader: Bool = false)
    throws(RPCFailure) -> Reply
  {
    try logIn()
    let hadToken: Bool = !client.token.isEmpty
    // A login that fails in the middle of a call leaves the client without a token.
    defer { needsLogin = hadToken && client.token.isEmpty }
    let reply: Reply = try wait {
      client.call(unary.repeatable, query, deadline: $0, requiresLeader: requiresLeader, $1)
    }
    endpoint = client.longLivedBalancer?.currentEndpoint
    return reply
  }

  func renew(_ lease: Int64) throws(RPCFailure) -> LeaseKeepAliveResponse {
    try call(EtcdRPC.leaseRenewal, LeaseKeepAliveRequest(id: lease), requiresLeader: true)
  }

  /// Returns a current reply if any endpoint has one, and otherwise the stale reply with the highest revision.
  func read(_ request: RangeRequest) throws(RPCFailure) -> RangeResponse {
    var best: RangeResponse = try call(EtcdRPC.range, request)
    guard let balancer = client.longLivedBalancer else { return best }
    var source: String? = endpoint
    while best.header?.staleSeconds ?? 0 != 0, let endpoint, balancer.excluded.insert(endpoint).inserted,
      balancer.hasCandidate, let reply = try? call(EtcdRPC.range, request)
    {
      let header: ResponseHeader = reply.header ?? ResponseHeader()
      guard header.staleSeconds == 0 || header.revision > best.header?.revision ?? 0 else { continue }
      best = reply
      source = self.endpoint
    }
    balancer.excluded = []
    endpoint = source
    if let source { balancer.stay(at: source) }
    return best
  }

  private func logIn() throws(RPCFailure) {
    guard needsLogin else { return }
    try wait { deadline, done in
      client.signIn(deadline: deadline) { done($0.map { .failure($0) } ?? .success(())) }
    }
    needsLogin = false
  }

  private func wait<Reply>(_ start: (Instant, @escaping (Result<Reply, RPCFailure>) -> Void) -> Void)
    throws(RPCFailure) -> Reply
  {
    var result: Result<Reply, RPCFailure>?
    start(loop.clock + timeout) { result = $0 }
    loop.turn { result != nil || isCutShort() }
    guard let result else { throw RPCFailure(RPCStatus(.cancelled, "context canceled")) }
    return try result.get()
  }

  // MARK: Reports

  /// Logs the line, unless the subject was in this state already. The line itself names the state by default.
  func report(_ subject: String, state: String? = nil, isNews: Bool = false, _ line: String) {
    guard states.updateValue(state ?? line, forKey: subject) != state ?? line || isNews else { return }
    Output.errorLine(line)
  }

  func explain(_ failure: RPCFailure) -> String {
    failure.description + (failure.status.code == .permissionDenied ? " for \(subject)" : "") + failure.causes
  }

  /// An outage is one state, however its error changes.
  func report(_ failure: RPCFailure) {
    guard !isCutShort() else { return }
    if failure.status.isOutage {
      report("cluster", state: "outage", "the cluster is unavailable: \(failure.explained)")
    } else {
      report("cluster", "the cluster refuses a request: \(explain(failure))")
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
