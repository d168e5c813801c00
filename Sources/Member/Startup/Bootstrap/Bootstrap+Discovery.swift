import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdDiscovery
import EtcdMonitoring
import EtcdStateMachine

// Finds the members of a new cluster by a discovery token or by DNS.
extension Bootstrap {
  var pendingRegistration: PendingRegistration { PendingRegistration(disk: disk, directory: directory) }

  /// Registers this member, or resumes the wait of an earlier run, and returns the whole cluster.
  func register(_ id: MemberID) throws -> (cluster: InitialCluster, isResumed: Bool) {
    let registration = InitialCluster.text(name: settings.name, urls: settings.advertisePeerURLs)
    let text = "\(id.hex) \(registration)\n"
    let isResuming = try pendingRegistration.matches(text)
    var didRecord = false
    do {
      let cluster = try discovered(as: .member(id: id, registration: registration, isResuming: isResuming)) {
        if isResuming { return }
        try pendingRegistration.record(text)
        didRecord = true
      }
      return (cluster, isResuming)
    } catch BootstrapError.discovery(let failure) where failure == .duplicateID || failure == .full {
      // Another process took the ID or the last place first. A file that was written with other settings is still valid for those.
      if didRecord || isResuming { try pendingRegistration.remove() }
      throw BootstrapError.discovery(failure)
    }
  }

  /// Waits until the discovery service knows the whole cluster. An observer only reads, a member registers first.
  /// As etcd 3.4: etcdserver/server.go, NewServer.
  func discovered(as role: DiscoveryProtocol.Role, willRegister: () throws -> Void = {}) throws
    -> InitialCluster
  {
    phases.enter(.waiting, "this member waits until the discovery service lists all initial members")
    let text: String
    do throws(DiscoveryFailure) {
      text = try findFirstMembers(
        settings.discovery, as: role, seed: seed, log: log, willRegister: willRegister)
    } catch {
      throw BootstrapError.discovery(error)
    }
    let cluster = try InitialCluster(parsing: text)
    if cluster.hasDuplicateURL {
      throw BootstrapError.refused("discovery cluster \(cluster.text) has duplicate url")
    }
    return cluster
  }
}

/// The settings with the initial cluster from DNS, if `--discovery-srv` is set.
/// As etcd 3.4: embed/config.go, PeerURLsMapAndToken.
package func settingsWithSRVMembers(_ settings: Settings, _ log: Log, _ phases: PhaseTracker = PhaseTracker())
  throws -> Settings
{
  guard !settings.discovery.domain.isEmpty else { return settings }
  let members = SRVMembers(
    domain: settings.discovery.domain, serviceName: settings.discovery.serviceName,
    patience: settings.discovery.timeout, log: log)
  var settings = settings
  do throws(SRVFailure) {
    settings.initialCluster = try phases.during(
      .waiting, "this member waits for the SRV records of its cluster"
    ) { () throws(SRVFailure) in
      try members.find(name: settings.name, advertised: settings.advertisePeerURLs).joined(separator: ",")
    }
  } catch {
    // If the records only lack this member, they were resolved.
    let lacksThis = if case .invalid = error { true } else { false }
    if !lacksThis {
      log(
        .error, "couldn't resolve during SRV discovery (\(error))",
        zap: ZapLine(.warning, "failed to resolve during SRV discovery", LogField("error", "\(error)")))
    }
    throw BootstrapError.refused("error setting up initial cluster: \(error)")
  }
  return settings
}

/// Logs a failed start. In the JSON format etcd calls every failure one of discovery.
/// As etcd 3.4: etcdmain/etcd.go, startEtcdOrProxyV2.
package func logFailedStart(_ error: any Error, _ settings: Settings, _ log: Log) {
  if settings.logging.format == .zap { log(.warning, "failed to start etcd", LogField("error", "\(error)")) }
  log.markFailedStart()
  log(.critical, "\(error)", zap: ZapLine(.critical, "discovery failed", LogField("error", "\(error)")))
}

/// Logs why discovery failed, and what to do about it.
/// As etcd 3.4: etcdmain/etcd.go, startEtcdOrProxyV2.
package func explain(_ failure: DiscoveryFailure, _ settings: Settings, _ log: Log) {
  let error = "\(BootstrapError.discovery(failure))"
  switch settings.logging.format {
  case .capnslog: explainInLines(failure, error, settings, log)
  case .zap: explainInFields(failure, error, settings, log)
  }
}

private func explainInLines(_ failure: DiscoveryFailure, _ error: String, _ settings: Settings, _ log: Log) {
  let token = SecretFlags.redacted(url: settings.discovery.tokenText)
  switch failure {
  case .duplicateID:
    log(
      .error,
      "member \(goQuoted(settings.name)) has previously registered with discovery service token (\(token)).")
    log(
      .error,
      "But etcd could not find valid cluster configuration in the given data dir (\(settings.dataDirectory)).")
    log(.info, "Please check the given data dir path if the previous bootstrap succeeded")
    log(.info, "or use a new discovery token if the previous bootstrap failed.")
  case .duplicateName:
    log(.error, "member with duplicated name has registered with discovery service token(\(token)).")
    log(.error, "please check (cURL) the discovery token for more information.")
    log(
      .error, "please do not reuse the discovery token and generate a new one to bootstrap the cluster.")
  case .unauthorized: log(.error, error)
  default:
    log(.error, error)
    log(.info, "discovery token \(token) was used, but failed to bootstrap the cluster.")
    log(.info, "please generate a new discovery token and try to bootstrap again.")
  }
}

private func explainInFields(_ failure: DiscoveryFailure, _ error: String, _ settings: Settings, _ log: Log) {
  let token = LogField("discovery-token", SecretFlags.redacted(url: settings.discovery.tokenText))
  // Etcd leaves this line out if the process may become a proxy.
  if failure != .full { log(.warning, "failed to start etcd", LogField("error", error)) }
  switch failure {
  case .duplicateID:
    log(
      .warning, "member has been registered with discovery service", LogField("name", settings.name), token,
      LogField("error", "\(failure)"))
    log(
      .warning, "but could not find valid cluster configuration",
      LogField("data-dir", settings.dataDirectory))
    log(.warning, "check data dir if previous bootstrap succeeded")
    log(.warning, "or use a new discovery token if previous bootstrap failed")
  case .duplicateName:
    log(
      .warning, "member with duplicated name has already been registered", token,
      LogField("error", "\(failure)"))
    log(.warning, "cURL the discovery token URL for details")
    log(.warning, "do not reuse discovery token; generate a new one to bootstrap a cluster")
  case .unauthorized: break
  default:
    log(
      .warning, "failed to bootstrap; discovery token was already used", token, LogField("error", error))
    log(.warning, "do not reuse discovery token; generate a new one to bootstrap a cluster")
  }
}

/// Logs that the process continues as a proxy.
package func announceFallback(_ settings: Settings, _ log: Log) {
  log(
    .notice, "discovery cluster full, falling back to proxy",
    zap: ZapLine(
      .warning, "discovery cluster is full, falling back to proxy", LogField("fallback-proxy", "proxy"),
      LogField("error", "\(BootstrapError.discovery(.full))")))
}
