import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdPlatform
import EtcdTLS

/// One run of a command: its arguments and flags, and its connection to the cluster.
package final class Invocation {
  let path: CommandPath
  package private(set) var flags: FlagValues
  package let arguments: [Argument]
  /// All words of the command line, with flags.
  package let words: [Argument]
  package let loop: EventLoop
  /// Writes a line to standard error for each failed attempt of a call, as etcd 3.4 does.
  package var logsFailedAttempts = true
  /// The command runs until it is stopped, so its clients are long-lived and follow DNS. Set it before the first connection.
  package var isLongLived: Bool = false
  /// The command's requests contain a password. Set it before the first connection.
  package var sendsPassword: Bool = false
  private var madeChoice: TLSChoice?
  private var isEnvironmentRead = false
  private var made: Client?
  private var waitTimer: Timer?
  /// The result of `endpoints`. Only the main client of a long-lived command learns of later changes.
  private var discovered: [String]?
  /// Nil without `--discovery-srv`.
  private var records: DNSEndpoints?
  /// Kept, so that the password is asked for only once.
  private var typedPassword: [String: Secret] = [:]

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

  /// The arguments as texts. Throws `usage` unless there are exactly `count`.
  @discardableResult
  package func expectArguments(_ count: Int, _ usage: String) throws(Failure) -> [String] {
    guard arguments.count == count else { throw .badArguments(usage) }
    return arguments.map(\.text)
  }

  /// The value of one of the command's own flags as text; nil if it was not given.
  package func givenText(_ name: String) -> String? {
    path.command.flags.first { $0.name == name && flags.isChanged(name) }?.text(of: flags)
  }

  /// Sets global flags from `ETCDCTL_` variables, unless the command line has set them. `etcdutl` takes no flags from them.
  private func readEnvironment() throws(Failure) {
    guard !isEnvironmentRead, path.commands[0].name == "etcdctl" else { return }
    isEnvironmentRead = true
    // Logs and the console print our own commands with these flags. They must run in a shell that sets the variables.
    let isOurs: Bool = path.commands.contains(where: \.isOurs)
    let hasUser: Bool = flags.isChanged("user") || ProcessEnvironment["ETCDCTL_USER"] != nil
    // Such a command may name a plain endpoint, as long as no password is sent there.
    let dropsTLS: Bool = !hasUser && flags.list("endpoints").allSatisfy(TLSRequest.isPlain)
    let droppable: [String] = ["endpoints", "cacert", "cert", "key"]
    let overridden: [String] = (droppable + ["certs-dir"])
      .filter { isOurs && (dropsTLS && droppable.contains($0) || flags.isChanged($0)) }.map(
        Environment.variable)
    for name in ["password", "password-file"] where flags.isChanged(name) && !hasUser {
      throw .badArguments("--\(name) needs --user")
    }
    let ofWatch: [String] =
      path.command.name == "watch" ? ["ETCDCTL_WATCH_KEY", "ETCDCTL_WATCH_RANGE_END"] : []
    try Environment.apply(
      Environment.ofThisProcess().filter { !overridden.contains($0.name) },
      to: &flags,
      path.inheritedFlags + path.command.flags.filter { path.command.environmentFlags.contains($0.name) },
      known: Set(["ETCDCTL_YES", OutputVersion.variable] + ofWatch))
    if flags.bool("debug") {
      for flag in path.inheritedFlags.sorted(by: { $0.name < $1.name }) {
        let isList = if case .list = flag.kind { true } else { false }
        let value = isList ? "[\(flag.text(of: flags))]" : flag.text(of: flags)
        Output.errorLine("\(Environment.variable(flag.name))=\(value)")
      }
    }
  }

  package func printer() throws(Failure) -> Printer {
    try readEnvironment()
    guard let format = Printer.Format(rawValue: flags.text("write-out")) else {
      throw Failure(.badFeature, "unsupported output format")
    }
    return Printer(format: format, version: try .fromEnvironment(), isHex: flags.bool("hex"))
  }

  /// The flag of commands that ask a person before they change keys.
  package static let yesFlag: CommandFlag = .bool(
    "yes", "skip the confirmation prompt; equivalent to ETCDCTL_YES=true", shorthand: "y")

  /// True if the command should ask. The variable is for programs that type commands into an interactive shell.
  package var needsConfirmation: Bool {
    let variable: String = ProcessEnvironment["ETCDCTL_YES"] ?? ""
    return Terminal.isInteractive && !flags.bool("yes") && !["1", "true"].contains(variable.lowercased())
  }

  // MARK: Reaching the cluster

  /// Deadline of a short command, from now.
  package var deadline: Instant {
    // Not `loop.now`, which may have been read before a password prompt.
    loop.clock + flags.duration("command-timeout")
  }

  /// Deadline of work on a whole store. That takes long, so there is none unless the flag is given.
  package var longDeadline: Instant? { flags.isChanged("command-timeout") ? deadline : nil }

  /// The endpoints that the operator has named, or DNS. Throws if the TLS settings cannot apply to them.
  package func endpoints() throws(Failure) -> [String] { try endpoints(looksUpLater: false) }

  private func endpoints(looksUpLater: Bool) throws(Failure) -> [String] {
    try readEnvironment()
    if let discovered { return discovered }
    for (flag, otherName) in [("cacert", "ca-file"), ("cert", "cert-file")] where flags.text(flag).isEmpty {
      // Our own commands drop the variables if they are given plain endpoints.
      guard ProcessEnvironment[Environment.variable(flag)] == nil else { continue }
      if let fault = TLSRequest.faultOfVariables(ofUnset: flag, otherName: otherName) {
        throw .badArguments(fault)
      }
    }
    records = try makeRecords()
    var found: [String] = flags.list("endpoints").map { trimmed($0) }
    if let records { found = looksUpLater ? [] : try records.find() }
    if try !tlsChoice().isIssued, let fault = TLSRequest.fault(of: tlsFlags(), at: found) {
      throw .badArguments(fault)
    }
    discovered = found
    return found
  }

  private func makeRecords() throws(Failure) -> DNSEndpoints? {
    let domain = flags.text("discovery-srv")
    guard !domain.isEmpty else { return nil }
    let asksForTLS: Bool = !tlsFlags().isEmpty || flags.bool("insecure-skip-tls-verify")
    let encryptsAll: Bool = try forbidsPlainText()
    // etcd 3.4 uses the default endpoint then, which the user did not choose.
    let unusable = Failure(
      .error,
      "no encrypted endpoint among the SRV records of \(domain); "
        + (asksForTLS
          ? "add _etcd-client-ssl records, or use --endpoints" : "use --insecure-discovery or --endpoints"))
    return DNSEndpoints(
      domain: domain, serviceName: flags.text("discovery-srv-name"),
      acceptsInsecure: flags.bool("insecure-discovery") && (encryptsAll || !asksForTLS),
      fallback: flags.isChanged("endpoints")
        ? .success(flags.list("endpoints").map { trimmed($0) }) : .failure(unusable))
  }

  /// The flags that ask for TLS.
  private func tlsFlags(_ prefix: String = "") -> [String] {
    (["cacert", "cert", "key"].map { prefix + $0 } + (prefix.isEmpty ? ["certs-dir"] : []))
      .filter { !flags.text($0).isEmpty }
      + (flags.bool(prefix + "insecure-transport") ? [] : [prefix + "insecure-transport=false"])
  }

  private var hasLogin: Bool { !flags.text("user").isEmpty || !flags.text("auth-jwt-token").isEmpty }

  private func tlsChoice() throws(Failure) -> TLSChoice {
    if let madeChoice { return madeChoice }
    try readEnvironment()
    let choice = try TLSChoice(files: files(), directory: flags.text("certs-dir"), hasLogin: hasLogin, flags)
    madeChoice = choice
    return choice
  }

  private func forbidsPlainText() throws(Failure) -> Bool {
    try tlsChoice().forbidsPlainText(
      written: flags.list("endpoints").map { trimmed($0) }, sendsPassword: sendsPassword || hasLogin)
  }

  /// The credentials need TLS, or the operator has asked for it and has named no endpoint without it.
  private func requiresTLS() throws(Failure) -> Bool {
    let given: [String] = try endpoints()
    if try forbidsPlainText() { return true }
    if given.contains(where: TLSRequest.isPlain) { return false }
    return !tlsFlags().isEmpty || given.contains { ClientEndpoint($0).scheme == .https }
  }

  /// The client URLs of a member that this run may call. If it has only plain ones, they stay, so that the failure to reach it is reported.
  package func callable(_ urls: [String]) -> [String] {
    let secure: [String] = urls.filter { !TLSRequest.isPlain($0) }
    return secure.isEmpty || (try? requiresTLS()) == false ? urls : secure
  }

  /// The client of this run, authenticated.
  package func client() throws(Failure) -> Client {
    if let made { return made }
    _ = try endpoints()
    // As etcd 3.4: reject an unknown output format before the first request.
    _ = try printer()
    let client = try signedIn(unsignedClient())
    made = client
    reportWaiting(client)
    return client
  }

  /// The client of this run before its login. Call it only once, and not beside `client()`.
  ///
  /// - Parameter looksUpLater: if true, a long-lived client starts without endpoints, and its calls wait for the SRV records.
  package func unsignedClient(looksUpLater: Bool = false) throws(Failure) -> Client {
    var settings: ClientSettings = try settings(for: endpoints(looksUpLater: looksUpLater))
    guard !settings.endpoints.isEmpty || records != nil else {
      throw Failure(.badConnection, ClientError.noEndpoints.description)
    }
    settings.isLongLived = isLongLived
    // Later records may have another scheme.
    if isLongLived, records != nil { settings.mixesSchemes = !settings.encryptsAll }
    let client: Client = try unsignedClient(settings)
    if let balancer = client.longLivedBalancer { records?.follow(for: balancer) }
    return client
  }

  /// A client for other endpoints, with the same settings. It uses the token of the main client, because a member may
  /// be down, and a learner cannot authenticate.
  package func client(for endpoints: [String], connectWait: ClientSettings.ConnectWait? = nil) throws(Failure)
    -> Client
  {
    let other = try unsignedClient(for: endpoints, connectWait: connectWait)
    if !other.settings.user.isEmpty { other.token = try client().token }
    return other
  }

  package func unsignedClient(for endpoints: [String], connectWait: ClientSettings.ConnectWait? = nil)
    throws(Failure) -> Client
  {
    var settings = try settings(for: endpoints)
    settings.connectWait = connectWait
    return try unsignedClient(settings)
  }

  private func unsignedClient(_ settings: ClientSettings) throws(Failure) -> Client {
    // As etcd 3.7: a given token counts more than a user, and is never renewed.
    if case let token = flags.text("auth-jwt-token"), !token.isEmpty {
      let client: Client = try makeClient(settings)
      client.token = token
      return client
    }
    return try makeClient(addingUser(to: settings, prompt: "Password: "))
  }

  /// An authenticated client of a second cluster. Its flags for TLS and user begin with `flagPrefix`. The join secret and `--certs-dir`
  /// belong to the first cluster.
  package func client(at endpoint: String, flagPrefix: String, prompt: String) throws(Failure) -> Client {
    var settings: ClientSettings = try commonSettings(for: [endpoint])
    if let fault = TLSRequest.fault(of: tlsFlags(flagPrefix), at: [endpoint]) { throw .badArguments(fault) }
    for name in ["password", "password-file"].map({ flagPrefix + $0 }) where !flags.text(name).isEmpty {
      if flags.text(flagPrefix + "user").isEmpty { throw .badArguments("--\(name) needs --\(flagPrefix)user") }
    }
    settings.tls = tls(files(flagPrefix), flagPrefix)
    settings.isLongLived = isLongLived
    return try signedIn(makeClient(addingUser(to: settings, flagPrefix, prompt: prompt)))
  }

  private func signedIn(_ client: Client) throws(Failure) -> Client {
    let timeout: TimeSpan = flags.duration("dial-timeout")
    let limit: Instant? = timeout > .zero ? loop.now + timeout : nil
    if let failure = loop.wait({ client.signIn(deadline: limit, $0) }) {
      throw Failure(.badConnection, failure.explained)
    }
    return client
  }

  private func makeClient(_ settings: ClientSettings) throws(Failure) -> Client {
    do throws(ClientError) { return try Client(loop, settings) } catch {
      if case .tls = error { throw .badArguments(error.description) }
      throw Failure(.badConnection, error.description)
    }
  }

  /// Some commands wait for a member without a deadline. Tells the user what they wait for.
  private func reportWaiting(_ client: Client) {
    waitTimer = Timer(loop, every: Limits.Etcdctl.waitNoticeTime) { [unowned self, unowned client] in
      let reasons = client.reasonsToWait
      guard !reasons.isEmpty else { return }
      Output.errorLine("waiting for a member" + reasons.map { "\n  \($0.advice)" }.joined())
      waitTimer = nil
    }
  }

  // MARK: Settings of clients

  package func settings(for endpoints: [String]) throws(Failure) -> ClientSettings {
    var settings: ClientSettings = try commonSettings(for: endpoints)
    for name in ["cert", "key", "cacert"] where flags.isChanged(name) && flags.text(name).isEmpty {
      throw .badArguments("empty string is passed to --\(name) option")
    }
    // Without `--insecure-discovery`, the certificate must carry the domain, so that forged DNS records do no harm.
    let choice: TLSChoice = try tlsChoice()
    settings.tls = tls(
      choice.files, serverName: flags.bool("insecure-discovery") ? "" : flags.text("discovery-srv"))
    settings.tls?.insecureSkipVerify = flags.bool("insecure-skip-tls-verify")
    settings.encryptsAll = try requiresTLS()
    settings.secretTLS = choice.secretTLS
    // An endpoint without a scheme would otherwise fall back to plain text.
    if settings.encryptsAll, !choice.secretTLS.isEmpty { settings.tls = settings.tls ?? TLSSettings() }
    // etcd 3.4 uses the scheme of the first endpoint for all, which may turn off TLS for the others.
    let schemes: Set<ClientEndpoint.Scheme?> = Set(endpoints.map { ClientEndpoint($0).scheme })
    settings.mixesSchemes =
      !settings.encryptsAll && (schemes == [.http, .https] || schemes.contains(.http) && !tlsFlags().isEmpty)
    settings.failsFast = true
    if logsFailedAttempts { settings.onFailedAttempt = { LogLines.failedAttempt($0, $1, $2) } }
    return settings
  }

  /// What holds for a second cluster too.
  private func commonSettings(for endpoints: [String]) throws(Failure) -> ClientSettings {
    try readEnvironment()
    var settings: ClientSettings = ClientSettings(endpoints: endpoints)
    settings.keepaliveTime = flags.duration("keepalive-time")
    settings.keepaliveTimeout = flags.duration("keepalive-timeout")
    settings.sendBytes = try messageLimit("max-request-bytes", or: Limits.Client.sendBytes)
    settings.receiveBytes = try messageLimit("max-recv-bytes", or: Limits.Client.receiveBytes)
    settings.seed = UInt64(bitPattern: loop.wallNanoseconds)
    return settings
  }

  private func messageLimit(_ name: String, or standard: Int) throws(Failure) -> Int {
    let value: Int64 = flags.integer(name)
    guard value >= 0 else { throw .badArguments("--\(name) must not be negative") }
    return value == 0 ? standard : min(Int(value), Limits.Client.receiveBytes)
  }

  private func files(_ prefix: String = "") -> TLSSettings {
    TLSSettings(
      certFile: flags.text(prefix + "cert"), keyFile: flags.text(prefix + "key"),
      trustedCAFile: flags.text(prefix + "cacert"))
  }

  private func tls(_ files: TLSSettings, _ prefix: String = "", serverName: String = "") -> TLSSettings? {
    var settings: TLSSettings = files
    settings.serverName = serverName
    let isGiven: Bool = !settings.isEmpty || !settings.trustedCAFile.isEmpty || !serverName.isEmpty
    return isGiven || !flags.bool(prefix + "insecure-transport") ? settings : nil
  }

  /// Asks for the password if the flags have none.
  private func addingUser(to settings: ClientSettings, _ prefix: String = "", prompt: String) throws(Failure)
    -> ClientSettings
  {
    var settings: ClientSettings = settings
    settings.user = flags.text(prefix + "user")
    guard !settings.user.isEmpty else { return settings }
    settings.password = flags.text(prefix + "password")
    if case let path = flags.text(prefix + "password-file"), !path.isEmpty {
      guard settings.password.isEmpty, !settings.user.contains(":") else {
        throw .badArguments(
          "--\(prefix)password-file cannot be combined with a password in --\(prefix)user, --\(prefix)password or their variables"
        )
      }
      try Failure.describing(code: .badArguments) { try settings.usePassword(in: PasswordFile(path: path)) }
    }
    guard settings.password.isEmpty else { return settings }
    if let (name, password) = settings.user.cut(at: ":") {
      settings.user = name
      settings.password = password
    } else {
      let secret: Secret = typedPassword[prefix] ?? Terminal.passwordToSignIn(prompt)
      typedPassword[prefix] = secret
      settings.password = secret.text
      settings.markedPassword = secret.markedText
    }
    return settings
  }
}
