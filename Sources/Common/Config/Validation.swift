import EtcdBase

/// Checks that the settings fit together. Uses neither network nor disk.
///
/// As etcd 3.4: embed/config.go, Validate; embed/config_logging.go, setupLogging; embed/etcd.go, StartEtcd. The checks
/// run in the same order, so that the first of several errors is the same.
extension ConfigReader {
  /// Checks that etcd 3.4 makes while it reads the settings.
  mutating func check() throws(ConfigFailure) {
    try checkLogging()
    isLogChecked = true
    for urls in [
      settings.listenPeerURLs, settings.listenClientURLs, settings.listenMetricsURLs,
      settings.listenClientHTTPURLs,
    ] {
      try checkBinding(urls)
    }
    try checkHTTPPorts()
    try checkAdvertised(settings.advertisePeerURLs, "--initial-advertise-peer-urls")
    try checkAdvertised(settings.advertiseClientURLs, "--advertise-client-urls")
    try checkBootstrap()
    try settings.discovery.check()
    try checkV2()
    try checkTimes()
    raisePeerTimeouts()
    if settings.advertiseClientURLs.isEmpty, !settings.listenClientURLs.isEmpty, !settings.mayBeProxy,
      !settings.isWitness
    {
      throw .unadvertised
    }
    let modes: [String] = ["", "periodic", "revision"]
    guard modes.contains(settings.autoCompactionMode) else {
      throw .verifying(
        "unknown auto-compaction-mode \(goQuoted(settings.autoCompactionMode))" + choiceHint(modes))
    }
    try checkLeases()
    try checkBump()
    if let fault = settings.clientPorts.fault ?? settings.backup.fault ?? settings.faultOfIdentity {
      throw .verifying(fault)
    }
    try checkWitness()
    try checkBuilt()
  }

  /// Checks that etcd 3.4 makes when the member starts.
  mutating func checkStart() throws(ConfigFailure) {
    if let fault = settings.tls.fault { throw .fatal(fault) }
    for tls in [settings.peerTLS, settings.clientTLS]
    where !tls.allowedCommonNames.isEmpty && !tls.allowedHostnames.isEmpty {
      throw .fatal(
        "AllowedCN and AllowedHostname are mutually exclusive (cn=\(goQuoted(tls.allowedCommonNames.joined(separator: ","))), hostname=\(goQuoted(tls.allowedHostnames.joined(separator: ","))))"
      )
    }
    try checkCertificates()
    try checkClientTLS()
    settings.autoCompaction = try autoCompaction()
    try checkAuth()
    boundRequests()
  }

  // MARK: Addresses

  private func checkBinding(_ urls: [EndpointURL]) throws(ConfigFailure) {
    for url in urls where !url.scheme.isUnix && url.host != "localhost" && !url.hasAddress {
      throw .verifying("expected IP in URL for binding (\(url.text))")
    }
  }

  /// As etcd 3.5: embed/etcd.go, configureClientListeners.
  private func checkHTTPPorts() throws(ConfigFailure) {
    let urls = settings.listenClientHTTPURLs
    if !urls.isEmpty, settings.proxy != "off" {
      throw .verifying("--listen-client-http-urls is for members and cannot be used with --proxy")
    }
    let grpc = Set(settings.listenClientURLs.map(\.authority))
    if let shared = urls.first(where: { grpc.contains($0.authority) }) {
      throw .verifying(
        "cannot bind both --listen-client-urls and --listen-client-http-urls on the same url \(shared.text)")
    }
  }

  private func checkAdvertised(_ urls: [EndpointURL], _ flag: String) throws(ConfigFailure) {
    guard let empty = urls.first(where: { $0.host.isEmpty }) else { return }
    throw .verifying(
      "\(flag) \(goQuoted(urls.text)) must be \"host:port\" (unexpected empty host (\(empty.text)))")
  }

  private func checkBootstrap() throws(ConfigFailure) {
    let states: [String] = ["new", "existing"]
    guard states.contains(settings.initialClusterState) else {
      throw .verifying("unexpected clusterState \(goQuoted(settings.initialClusterState))" + choiceHint(states))
    }
    let ways = [settings.discovery.url, settings.initialCluster, settings.discovery.domain]
    let isRegistered = !settings.discovery.registry.endpoints.isEmpty
    if ways.count(where: { !$0.isEmpty }) + (isRegistered ? 1 : 0) > 1 {
      throw .verifying(
        "multiple discovery or bootstrap flags are set. Choose one of \"initial-cluster\", \"discovery\""
          + (isRegistered ? ", \"discovery-endpoints\"" : "") + " or \"discovery-srv\"")
    }
  }

  /// As etcd 3.5: embed/etcd.go, serveClients, where the v2 API is off unless it is asked for.
  private mutating func checkV2() throws(ConfigFailure) {
    if !settings.v2Stage.allowsAPI, settings.enableV2 {
      guard settings.origins["enable-v2"] == nil else {
        throw .verifying("--enable-v2 and --v2-deprecation=\(settings.v2Deprecation) are mutually exclusive")
      }
      settings.enableV2 = false
      settings.origins["enable-v2"] = .derived("--v2-deprecation")
    }
    if settings.servesDiscovery, !settings.enableV2 {
      throw .verifying("--serve-discovery keeps its tokens in the v2 API and needs --enable-v2")
    }
  }

  /// As etcd 3.5: etcdmain/config.go, parse.
  private mutating func raisePeerTimeouts() {
    for (name, path) in [
      ("raft-read-timeout", \Settings.peerReadTimeout), ("raft-write-timeout", \Settings.peerWriteTimeout),
    ] where settings[keyPath: path] < Settings.defaults[keyPath: path] {
      settings[keyPath: path] = Settings.defaults[keyPath: path]
      settings.origins[name] = .derived("its least value")
      note(.info, "etcdmain", "\(name) increased to minimum value: \(GoDuration.text(settings[keyPath: path]))")
    }
  }

  private func checkTimes() throws(ConfigFailure) {
    let heartbeat = settings.heartbeatInterval.nanoseconds / 1_000_000
    let election = settings.electionTimeout.nanoseconds / 1_000_000
    if heartbeat <= 0 { throw .verifying("--heartbeat-interval must be >0 (set to \(heartbeat)ms)") }
    if election <= 0 { throw .verifying("--election-timeout must be >0 (set to \(election)ms)") }
    if heartbeat > election / 5 {
      throw .verifying(
        "--election-timeout[\(election)ms] should be at least as 5 times as --heartbeat-interval[\(heartbeat)ms]"
      )
    }
    if settings.downgradeCheckTime <= .zero {
      throw .verifying("--downgrade-check-time must be >0: the downgrade of a cluster would not end")
    }
    if settings.compactionPause < .zero {
      throw .verifying("--compaction-sleep-interval must not be negative")
    }
    if settings.backendBatchInterval < .zero {
      throw .verifying(
        "--backend-batch-interval must not be negative (set to \(GoDuration.text(settings.backendBatchInterval)))"
      )
    }
    if election > 50_000 {
      throw .verifying("--election-timeout[\(election)ms] is too long, and should be set less than 50000ms")
    }
  }

  private mutating func checkLeases() throws(ConfigFailure) {
    if settings.leaseCheckpoint, !settings.leaseCheckpointPersist {
      note(
        .warning, "embed",
        "Detected that checkpointing is enabled without persistence. Consider enabling experimental-enable-lease-checkpoint-persist"
      )
    }
    if settings.leaseCheckpointPersist, !settings.leaseCheckpoint {
      throw .verifying(
        "setting experimental-enable-lease-checkpoint-persist requires experimental-enable-lease-checkpoint")
    }
  }

  private mutating func checkBump() throws(ConfigFailure) {
    let text = settings.forceNewClusterBumpText
    if text == "auto" { return }
    guard let amount = settings.forceNewClusterBump, (0...Limits.History.revisionBump).contains(amount) else {
      throw .verifying(
        "--force-new-cluster-bump-amount must be between 0 and \(Limits.History.revisionBump), or auto (set to \(text))"
      )
    }
    if amount > 0, !settings.forceNewCluster {
      note(.warning, "etcdmain", "--force-new-cluster-bump-amount is ignored without --force-new-cluster")
    }
  }

  /// Refuse flags whose feature is not built, instead of ignoring them.
  private func checkBuilt() throws(ConfigFailure) {
    for flag in MemberFlag.all {
      guard case .unsupported(let reason) = flag.support else { continue }
      if flag.flag.text(of: settings) != flag.flag.text(of: .defaults) {
        throw .verifying("--\(flag.name) cannot be used: \(reason)")
      }
    }
  }

  // MARK: Start

  /// As etcd 3.5: pkg/transport/listener.go, baseConfig; embed/config.go, configFromFile.
  private func checkCertificates() throws(ConfigFailure) {
    for tls in [settings.clientTLS, settings.peerTLS]
    where tls.outgoingCertificateFile.isEmpty != tls.outgoingKeyFile.isEmpty {
      throw .fatal(
        "ClientKeyFile and ClientCertFile must both be present or both absent: key: \(tls.outgoingKeyFile), "
          + "cert: \(tls.outgoingCertificateFile)]")
    }
  }

  private mutating func checkClientTLS() throws(ConfigFailure) {
    let tls = settings.clientTLS
    for url in settings.listenClientURLs + settings.listenClientHTTPURLs {
      if url.scheme.isSecure {
        if tls.isEmpty, !tls.isAutomatic, !settings.securesClientsWithSecret {
          throw .fatal(
            "TLS key/cert (--cert-file, --key-file) must be provided for client url \(url.text) with HTTPS scheme"
          )
        }
        continue
      }
      if !tls.isEmpty {
        note(
          .warning, "embed",
          "The scheme of client url \(url.text) is HTTP while peer key/cert files are presented. Ignored key/cert files."
        )
      }
      if tls.requiresClientCertificate {
        note(
          .warning, "embed",
          "The scheme of client url \(url.text) is HTTP while client cert auth (--client-cert-auth) is enabled. Ignored client cert auth for this url."
        )
      }
    }
    if tls.isAutomatic, !tls.isEmpty {
      note(.warning, "embed", "ignoring client auto TLS since certs given")
    }
  }

  /// A number without a unit means hours or revisions; anything else is a duration.
  /// As etcd 3.4: embed/etcd.go, parseCompactionRetention. Unlike 3.4, refuse a duration in mode `revision`.
  private func autoCompaction() throws(ConfigFailure) -> AutoCompaction {
    let text = settings.autoCompactionRetention.isEmpty ? "0" : settings.autoCompactionRetention
    let isRevision = settings.autoCompactionMode == "revision"
    if let count = Int64(text), count >= 0 {
      if count == 0 { return .off }
      if isRevision { return .revision(count) }
      let (nanoseconds, overflow) = count.multipliedReportingOverflow(by: 3_600_000_000_000)
      if overflow {
        throw .fatal("error parsing CompactionRetention: time: invalid duration \(goQuoted(text))")
      }
      return .periodic(TimeSpan(nanoseconds: nanoseconds))
    }
    let span: TimeSpan
    do { span = try GoDuration.parse(text) } catch {
      throw .fatal("error parsing CompactionRetention: \(error.text)")
    }
    if isRevision {
      throw .fatal(
        "error parsing CompactionRetention: \(goQuoted(text)) is no count of revisions (--auto-compaction-mode=revision)"
      )
    }
    if span > .zero, span < Limits.Backup.shortestSetting {
      throw .fatal(
        "--auto-compaction-retention is \(GoDuration.text(span)), which is less than 1s and would discard all earlier revisions. "
          + "Write a time such as 5m or 1h, or 0 to keep all revisions")
    }
    return span <= .zero ? .off : .periodic(span)
  }

  private mutating func checkAuth() throws(ConfigFailure) {
    do throws(AuthTokenType.Failure) {
      settings.authTokenType = try AuthTokenType(parsing: settings.authToken)
    } catch {
      switch error {
      case .unknownKind(let kind): note(.error, "auth", "unknown token type: \(kind)")
      case .badOptions(let reason): note(.error, "auth", reason)
      }
      throw .fatal("auth: invalid auth options")
    }
    if settings.bcryptCost < 4 || settings.bcryptCost > 31 {
      note(.warning, "auth", "Use default bcrypt-cost 10 instead of the invalid value \(settings.bcryptCost)")
      settings.bcryptCost = 10
      settings.origins["bcrypt-cost"] = .derived("an invalid value")
    }
  }

  /// As etcd 3.4: etcdserver/server.go. 3.4 only warns, and then cannot read its log again. We lower the limit as well.
  private mutating func boundRequests() {
    if settings.maxRequestBytes > 10 * 1024 * 1024 {
      note(
        .warning, "etcdserver",
        "MaxRequestBytes \(settings.maxRequestBytes) exceeds maximum recommended size 10485760")
    }
    if settings.maxRequestBytes > Limits.Raft.entryBytes {
      note(
        .warning, "etcdserver",
        "requests may have \(Limits.Raft.entryBytes) bytes: the log could not be read with larger ones")
      settings.maxRequestBytes = Limits.Raft.entryBytes
      settings.origins["max-request-bytes"] = .derived("the longest entry of the log")
    }
  }
}

extension TLSOptions {
  /// Why the settings cannot be used; nil if they can.
  var fault: String? {
    if let suite = cipherSuites.first(where: { cipherSuiteNames[$0] == nil }) {
      return "unexpected TLS cipher suite \(goQuoted(suite))"
    }
    return selfSignedYears > 1_000 ? "--self-signed-cert-validity must be a number of years up to 1000" : nil
  }
}
