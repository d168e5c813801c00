import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdPlatform
import EtcdTLS
import EtcdTransport

/// One run of a command of the v2 mode: its flags and arguments, and its client.
struct V2Invocation {
  let global: FlagValues
  let flags: FlagValues
  let arguments: [Argument]
  let loop: EventLoop
  /// The command's requests contain a password.
  var sendsPassword: Bool = false

  var format: String { global.text("output") }
  var words: [String] { arguments.map(\.text) }

  /// The argument after the key, or all of standard input if there is none.
  func value() throws(V2Failure) -> Bytes {
    if arguments.count > 1 { return arguments[1].bytes }
    let input = Terminal.readAll()
    if input.isEmpty { throw .badArguments("value required") }
    return input
  }

  func key() throws(V2Failure) -> Argument {
    guard let key = arguments.first else { throw .badArguments("key required") }
    return key
  }

  // MARK: Client

  /// The client, for a command that takes exactly `count` arguments.
  func client(arguments count: Int, _ usage: String = "No arguments accepted") throws(V2Failure) -> V2Client {
    guard arguments.count == count else { throw .plain(usage) }
    return try client()
  }

  /// A client that uses the URLs advertised by the members, unless `--no-sync` is given.
  func client() throws(V2Failure) -> V2Client {
    let client = try unsyncedClient()
    if !global.bool("no-sync") { try sync(client) }
    debug("Cluster-Endpoints: \(client.endpoints.joined(separator: ", "))")
    return client
  }

  private func sync(_ client: V2Client) throws(V2Failure) {
    debug("start to sync cluster using endpoints(\(client.endpoints.joined(separator: ",")))")
    do throws(V2Fault) { try client.sync() } catch {
      if case .other(V2Fault.noEndpoints.description) = error {
        throw V2Failure(
          code: .serverError,
          text:
            "etcd cluster has no published client endpoints.\nTry '--no-sync' if you want to access non-published "
            + "client endpoints(\(client.endpoints.joined(separator: ","))).\nError:  \(error)\n")
      }
      if error.isConnection { throw .error(.badConnection, error) }
    }
    debug("got endpoints(\(client.endpoints.joined(separator: ","))) after sync")
  }

  private func debug(_ line: String) { if global.bool("debug") { Output.errorLine(line) } }

  /// A client that uses the endpoints as given.
  func unsyncedClient() throws(V2Failure) -> V2Client {
    let choice: TLSChoice = try tlsChoice()
    let written: [String] = listedWords(
      ["endpoints", "endpoint", "peers"].lazy.map { self.setting($0) }.first { !$0.isEmpty }
        ?? "127.0.0.1:2379,127.0.0.1:4001")
    let encryptsAll: Bool = choice.forbidsPlainText(
      written: written, sendsPassword: sendsPassword || !setting("username").isEmpty)
    let endpoints = try endpoints(written, encryptsAll: encryptsAll)
    let total = global.duration("total-timeout")
    let dialTimeout = total > .zero ? min(total, V2Client.dialTimeout) : V2Client.dialTimeout
    let isSecure: Bool = encryptsAll || endpoints.contains { $0.scheme.isSecure }
    let dialer = PeerCall.Dialer(
      loop: loop, resolver: Resolver(loop), tls: try tls(choice.files, isNeeded: isSecure),
      dialTimeout: dialTimeout)
    let client = V2Client(
      V2Dialer(dialer, choice, encryptsAll: encryptsAll), endpoints, headerTimeout: global.duration("timeout"),
      totalTimeout: total)
    client.isDebugging = global.bool("debug")
    client.credentials = try credentials()
    return client
  }

  private func endpoints(_ written: [String], encryptsAll: Bool) throws(V2Failure) -> [EndpointURL] {
    let discovered = try discoveredEndpoints(encryptsAll: encryptsAll)
    for (flag, otherName) in [("ca-file", "cacert"), ("cert-file", "cert")] where setting(flag).isEmpty {
      if let fault = TLSRequest.faultOfVariables(ofUnset: flag, otherName: otherName) { throw .plain(fault) }
    }
    let scheme: String = tlsFlags.isEmpty && !encryptsAll ? "http://" : "https://"
    let urls: [String] = (discovered.isEmpty ? written : discovered).map {
      $0.contains("://") ? $0 : scheme + $0
    }
    if !encryptsAll, let fault = TLSRequest.fault(of: tlsFlags, at: urls) { throw .plain(fault) }
    return try V2Failure.plainly(V2Client.urls(urls))
  }

  /// Endpoints from DNS. Empty without `--discovery-srv`. As etcd 3.4: ctlv2/command/util.go,
  /// getDomainDiscoveryFlagValue.
  private func discoveredEndpoints(encryptsAll: Bool) throws(V2Failure) -> [String] {
    let domain = setting("discovery-srv")
    if domain.isEmpty { return [] }
    let acceptsInsecure = global.bool("insecure-discovery") || !setting("insecure-discovery").isEmpty
    let suffix = setting("discovery-srv-name")
    do throws(Failure) {
      return try DNSEndpoints(
        domain: domain, serviceName: suffix,
        acceptsInsecure: acceptsInsecure && (encryptsAll || tlsFlags.isEmpty)
      ).find()
    } catch { throw .plain(error.text) }
  }

  /// The value of a global flag, or of its environment variable.
  private func setting(_ name: String) -> String {
    let value = global.text(name)
    if !value.isEmpty { return value }
    return ProcessEnvironment[Environment.variable(name)] ?? ""
  }

  private var tlsFlags: [String] {
    ["ca-file", "cert-file", "key-file", "certs-dir"].filter { !setting($0).isEmpty }
  }

  private func tlsChoice() throws(V2Failure) -> TLSChoice {
    let files = TLSSettings(
      certFile: setting("cert-file"), keyFile: setting("key-file"), trustedCAFile: setting("ca-file"))
    do throws(Failure) {
      return try TLSChoice(
        files: files, directory: setting("certs-dir"), hasLogin: !setting("username").isEmpty, global)
    } catch { throw .plain(error.text) }
  }

  private func tls(_ files: TLSSettings, isNeeded: Bool) throws(V2Failure) -> TLSContext? {
    var settings = files
    settings.protocols = []
    guard isNeeded || !settings.isEmpty || !settings.trustedCAFile.isEmpty else { return nil }
    do throws(TLSError) { return try TLSContext(.client, settings) } catch { throw .plain("\(error)") }
  }

  private func credentials() throws(V2Failure) -> [String] {
    let user = setting("username")
    let file: String = setting("password-file")
    if user.isEmpty, !global.text("password-file").isEmpty { throw .plain("--password-file needs --username") }
    if user.isEmpty { return [] }
    if user.contains(":") {
      guard file.isEmpty else { throw .plain("--password-file cannot be combined with another password") }
      return [user]
    }
    let password: Secret
    do throws(PasswordFile.Fault) {
      password = file.isEmpty ? Terminal.passwordToSignIn("Password: ") : try PasswordFile(path: file).read()
    } catch { throw .plain(error.description) }
    return [password.text, password.markedText].compactMap { $0 }.map { "\(user):\($0)" }
  }
}
