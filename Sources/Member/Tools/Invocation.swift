import Base
import Client
import Config
import Event
import Glibc
import TLS
import Wire

/// One run of a command: its arguments and flags, and its connection to the cluster.
final class Invocation {
  let path: CommandPath
  private(set) var flags: FlagValues
  let arguments: [Argument]
  /// All words of the command line, with flags.
  let words: [Argument]
  let loop: EventLoop
  /// Writes a line to standard error for each failed attempt of a call, as etcd 3.4 does.
  var logsFailedAttempts = true
  private var isEnvironmentRead = false
  private var made: Client?
  private var waitTimer: Timer?

  init(
    _ path: CommandPath, _ flags: FlagValues, _ arguments: [Argument], words: [Argument],
    loop: EventLoop = EventLoop()
  ) {
    self.loop = loop
    self.path = path
    self.flags = flags
    self.arguments = arguments
    self.words = words
  }

  /// Sets global flags from `ETCDCTL_` variables, unless the command line has set them. `etcdutl` has no variables.
  func readEnvironment() throws(Failure) {
    guard !isEnvironmentRead, path.commands[0].name == CommandTable.root.name else { return }
    isEnvironmentRead = true
    try Environment.apply(
      Environment.ofThisProcess(), to: &flags, path.inheritedFlags,
      known: path.command.name == "watch" ? ["ETCDCTL_WATCH_KEY", "ETCDCTL_WATCH_RANGE_END"] : [])
    if flags.bool("debug") {
      for flag in path.inheritedFlags.sorted(by: { $0.name < $1.name }) {
        let isList = if case .list = flag.kind { true } else { false }
        let value = isList ? "[\(flag.text(of: flags))]" : flag.text(of: flags)
        Output.errorLine("\(Environment.variable(flag.name))=\(value)")
      }
    }
  }

  // MARK: Printing

  func printer() throws(Failure) -> any Printer {
    try readEnvironment()
    switch flags.text("write-out") {
    case "simple": return SimplePrinter(isHex: flags.bool("hex"))
    case "fields": return FieldsPrinter()
    case "json": return GoJSONPrinter(isHex: flags.bool("hex"))
    case "protobuf": return ProtobufPrinter()
    case "table": return TablePrinter()
    default: throw Failure(.badFeature, "unsupported output format")
    }
  }

  // MARK: Reaching the cluster

  /// Deadline of a short command, from now.
  var deadline: Instant {
    // The loop's clock may have been read before a password prompt.
    Instant(nanoseconds: loop.now.nanoseconds) + flags.duration("command-timeout")
  }

  func endpoints() throws(Failure) -> [String] {
    try readEnvironment()
    let domain = flags.text("discovery-srv")
    guard !domain.isEmpty else { return flags.list("endpoints").map { trimmed($0) } }
    if let discovered { return discovered }
    var found = try DNSEndpoints.find(
      domain: domain, serviceName: flags.text("discovery-srv-name"),
      acceptsInsecure: flags.bool("insecure-discovery"))
    if found.isEmpty {
      // etcd 3.4 uses the default endpoint then, which the user did not choose.
      guard flags.isChanged("endpoints") else {
        throw Failure(
          .error,
          "no encrypted endpoint among the SRV records of \(domain); use --insecure-discovery or --endpoints")
      }
      found = flags.list("endpoints").map { trimmed($0) }
    }
    discovered = found
    return found
  }

  /// Endpoints from DNS. Looked up once per run.
  private var discovered: [String]?

  /// The client of this run, authenticated.
  func client() throws(Failure) -> Client {
    if let made { return made }
    let endpoints = try endpoints()
    // As etcd 3.4: reject an unknown output format before the first request.
    _ = try printer()
    let client = try unsignedClient(for: endpoints)
    let timeout = flags.duration("dial-timeout")
    let limit = timeout > .zero ? loop.now + timeout : nil
    if let failure = wait({ client.signIn(deadline: limit, $0) }) {
      throw Failure(.badConnection, failure.explained)
    }
    made = client
    reportWaiting(client)
    return client
  }

  /// A client for other endpoints, with the same settings. It uses the token of the main client, because a member may
  /// be down, and a learner cannot authenticate.
  func client(for endpoints: [String]) throws(Failure) -> Client {
    let other = try unsignedClient(for: endpoints)
    if !other.settings.user.isEmpty { other.token = try client().token }
    return other
  }

  func unsignedClient(for endpoints: [String]) throws(Failure) -> Client {
    var settings = try settings(for: endpoints)
    (settings.user, settings.password) = try credentials()
    do throws(ClientError) { return try Client(loop, settings) } catch {
      if case .tls = error { throw .badArguments(error.description) }
      throw Failure(.badConnection, error.description)
    }
  }

  /// Some commands wait for a member without a deadline. Tells the user what they wait for.
  private func reportWaiting(_ client: Client) {
    let timer = Timer(loop) { [unowned self, unowned client] in
      let reasons = client.reasonsToWait
      guard !reasons.isEmpty else { return }
      Output.errorLine("waiting for a member" + reasons.map { "\n  \($0.advice)" }.joined())
      waitTimer = nil
    }
    timer.every(Limits.Etcdctl.waitNoticeTime)
    waitTimer = timer
  }

  func settings(for endpoints: [String]) throws(Failure) -> ClientSettings {
    try readEnvironment()
    var settings = ClientSettings(endpoints: endpoints)
    settings.keepaliveTime = flags.duration("keepalive-time")
    settings.keepaliveTimeout = flags.duration("keepalive-timeout")
    settings.dialTimeout = flags.duration("dial-timeout")
    try settings.setLimits(flags)
    settings.tls = try tls()
    // If every endpoint has a scheme, use it. etcd 3.4 uses the scheme of the first for all.
    settings.mixesSchemes = Set(endpoints.map { ClientEndpoint($0).scheme }) == [.http, .https]
    settings.failsFast = true
    settings.seed = UInt64(bitPattern: loop.wallNanoseconds)
    if logsFailedAttempts {
      settings.onFailedAttempt = { [loop] in LogLines.failedAttempt($0, $1, $2, at: loop.wallNanoseconds) }
    }
    return settings
  }

  private func tls() throws(Failure) -> TLSSettings? {
    var settings = TLSSettings()
    for name in ["cert", "key", "cacert"] where flags.isChanged(name) && flags.text(name).isEmpty {
      throw .badArguments("empty string is passed to --\(name) option")
    }
    settings.certFile = flags.text("cert")
    settings.keyFile = flags.text("key")
    settings.trustedCAFile = flags.text("cacert")
    // Without `--insecure-discovery`, the certificate must carry the domain, so that forged DNS records do no harm.
    if !flags.bool("insecure-discovery") { settings.serverName = flags.text("discovery-srv") }
    let isGiven = !settings.isEmpty || !settings.trustedCAFile.isEmpty || !settings.serverName.isEmpty
    guard isGiven || !flags.bool("insecure-transport") else { return nil }
    settings.insecureSkipVerify = flags.bool("insecure-skip-tls-verify")
    return settings
  }

  private var knownCredentials: (String, String)?

  private func credentials() throws(Failure) -> (String, String) {
    if let knownCredentials { return knownCredentials }
    let user = flags.text("user")
    let password = flags.text("password")
    let result: (String, String)
    if user.isEmpty || !password.isEmpty {
      result = user.isEmpty ? ("", "") : (user, password)
    } else if let colon = user.firstIndex(of: ":") {
      result = (String(user[..<colon]), String(user[user.index(after: colon)...]))
    } else {
      result = (user, Terminal.passwordToSignIn("Password: "))
    }
    knownCredentials = result
    return result
  }

  // MARK: Waiting

  /// Runs the loop until `start`'s callback is called.
  func wait<Result>(_ start: (@escaping (Result) -> Void) -> Void) -> Result {
    var result: Result?
    start { result = $0 }
    while true {
      if let result { return result }
      loop.turn(waits: true)
    }
  }

  /// Starts a task for each item, all at once, and waits for all results. They are in the order of the items.
  func gather<Item, Result>(_ items: [Item], _ start: (Item, @escaping (Result) -> Void) -> Void) -> [Result] {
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
  func call<Query, Reply>(
    _ unary: Unary<Query, Reply>, _ query: Query, on client: Client? = nil, deadline: Instant?
  ) throws(Failure) -> Result<Reply, RPCFailure> {
    let client = if let client { client } else { try self.client() }
    let result = wait { client.call(unary, query, deadline: deadline, $0) }
    return unary.method == EtcdRPC.status.method ? result : result.mapError { explaining($0, client) }
  }

  /// Adds a reason that the failure itself does not tell: a user without a password; or after a timeout, by the member's status, that
  /// it has no leader.
  func explaining(_ failure: RPCFailure, _ client: Client) -> RPCFailure {
    let settings = client.settings
    if failure.means(.userEmpty), !settings.user.isEmpty, settings.password.isEmpty {
      return RPCFailure(
        failure.status,
        unusable: [
          EndpointFailure(endpoint: settings.user, cause: .noPassword, reason: failure.status.message)
        ])
    }
    guard failure.isPastDeadline, failure.unusable.isEmpty else { return failure }
    let limit = Instant(nanoseconds: loop.clock.nanoseconds) + Limits.Etcdctl.statusTimeout
    let status = wait { client.call(EtcdRPC.status, StatusRequest(), deadline: limit, $0) }
    guard case .success(let reply) = status, reply.leader == 0 else { return failure }
    var failure = failure
    let member = "member \(hex16(reply.header?.memberID ?? 0))"
    failure.unusable = [
      EndpointFailure(endpoint: member, cause: .noLeader, reason: RPCStatus.noLeader.message)
    ]
    return failure
  }

  /// Sends a request and returns the reply. Throws `Error: …` with `code` if it fails.
  func reply<Query, Reply>(
    _ unary: Unary<Query, Reply>, _ query: Query, code: ExitCode = .error, isTimed: Bool = true
  ) throws(Failure) -> Reply {
    _ = try client()
    switch try call(unary, query, deadline: isTimed ? deadline : nil) {
    case .success(let reply): return reply
    case .failure(let failure): throw Failure(code, failure.explained)
    }
  }
}

/// Removes blanks at both ends.
func trimmed(_ text: some StringProtocol) -> String {
  var rest = Substring(text)
  while let first = rest.first, first.isWhitespace { rest.removeFirst() }
  while let last = rest.last, last.isWhitespace { rest.removeLast() }
  return String(rest)
}

extension ClientSettings {
  /// The longest messages, by `--max-request-bytes` and `--max-recv-bytes`.
  mutating func setLimits(_ flags: FlagValues) throws(Failure) {
    func limit(_ name: String, _ standard: Int) throws(Failure) -> Int {
      let value = flags.integer(name)
      guard value >= 0 else { throw .badArguments("--\(name) must not be negative") }
      return value == 0 ? standard : min(Int(value), Limits.Client.receiveBytes)
    }
    sendBytes = try limit("max-request-bytes", Limits.Client.sendBytes)
    receiveBytes = try limit("max-recv-bytes", Limits.Client.receiveBytes)
  }
}
