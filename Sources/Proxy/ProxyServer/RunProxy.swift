import EtcdBase
import EtcdConfig
import EtcdDiscovery
import EtcdDisk
import EtcdDownstream
import EtcdEvent
import EtcdLifecycle
import EtcdPlatform
import EtcdTelemetry
import EtcdTransport
import EtcdUpstream
import Glibc

/// A proxy whose configuration can change while it runs.
protocol ReloadableProxy: ProxyProgram {
  var source: EndpointSource? { get }
  /// Either throws before it has changed anything, or calls `done` when the configuration is in effect.
  func reload(_ new: ProxyConfiguration, _ done: @escaping () -> Void) throws
}

/// Runs a proxy until a signal.
///
/// - Parameters:
///   - seed: for the random waits between connection attempts.
///   - complain: prints why the proxy cannot start.
///   - companion: the lobby of a standby. Its configuration is a member's, and is reloaded as such.
package func runProxy(
  _ settings: ProxySettings, _ live: LiveConfiguration, log: Log, seed: UInt64, complain: (String) -> Void,
  companion: ProxyCompanion? = nil, standby: StandbyTLS? = nil
) -> ProgramEnd {
  signal(SIGUSR1, SIG_IGN)
  let wording: ProxyWording = settings.compatibility.wording
  let log: Log = log.named(wording.logPackage)
  log(wording.linesAtLaunch)
  do {
    let checked: ProxyConfiguration = try ProxyConfiguration.checked(settings, standby: standby)
    let certificates: [CertificateUse] = checked.certificates
    for warning in certificates.compactMap(\.misuse) { log(.warning, warning) }
    return try runProgram(live, certificates, log: log, companion: companion) { loop in
      let first = try ProxyConfiguration(
        checked.settings, usesServerRecords: checked.settings.startsWithServerRecords(log), standby: standby)
      let program: any ReloadableProxy =
        settings.isTCP
        ? try GatewayProgram(loop, first, seed: seed, log: log)
        : try ProxyEngine(loop, first, seed: seed, log: log)
      (program as? ProxyEngine)?.allowReloadOfTenants(live)
      follow(companion == nil ? live : nil, program, from: first, log: log)
      return program
    }
  } catch {
    wording.logsFailure ? log(.critical, "\(error)") : complain("\(error)")
    return .code(1)
  }
}

/// Reconfigures the proxy after a reload, and when DNS offers the other kind of SRV records.
private func follow(
  _ live: LiveConfiguration?, _ program: any ReloadableProxy, from first: ProxyConfiguration, log: Log
) {
  var current: ProxyConfiguration = first
  let apply: (ProxySettings, Bool, @escaping () -> Void) throws -> Void = {
    [unowned program] settings, usesServerRecords, done in
    let new = try ProxyConfiguration(settings, usesServerRecords: usesServerRecords, standby: first.standby)
    guard new.settings.features.certificate == first.settings.features.certificate else {
      throw ProxyFailure("a certificate from another kind of CA in --certs-dir needs a restart or SIGUSR2")
    }
    try program.reload(new, done)
    current = new
  }
  program.source?.onOtherRecords = {
    do { try apply(current.settings, !current.source.namesPeers) {} } catch {
      log(.error, "the proxy cannot use the other SRV records: \(error)")
    }
  }
  live?.allowReload { new, done in
    guard new.endpoints.isEmpty == first.settings.endpoints.isEmpty, new.listsPeers == first.settings.listsPeers
    else {
      throw ProxyFailure("another way of finding the members needs a restart or SIGUSR2")
    }
    try apply(new, current.source.namesPeers, done)
  }
}

extension ProxySettings {
  fileprivate var listsPeers: Bool { !initialCluster.isEmpty || compatibility.usesSavedPeers }

  /// The kind of SRV records with which the proxy begins. It waits for DNS unless it can serve without.
  fileprivate func startsWithServerRecords(_ log: Log) throws(SRVFailure) -> Bool? {
    guard let records, recordKind != "server", compatibility.checksRecords == nil else { return nil }
    let hasSavedPeers: Bool =
      records.takesEitherKind && (try? localDisk.value.exists(dataDirectory + "/cluster")) == true
    if features.mirror.isOn { return hasSavedPeers }
    return try hasSavedPeers ? !records.hasClientRecords() : records.awaitAnswer(log) == .members
  }
}

extension Log {
  func callAsFunction(_ notes: [ConfigNote]) {
    for note in notes where sink.accepts(note.level ?? .info, package: package) {
      sink.write(note.level ?? .info, package: package, message: note.message, fields: note.fields)
    }
  }
}
