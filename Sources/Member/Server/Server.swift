import CEtcdShim
import EtcdBackend
import EtcdBackup
import EtcdBase
import EtcdBootstrap
import EtcdConfig
import EtcdDiagnosis
import EtcdDiscovery
import EtcdDisk
import EtcdEvent
import EtcdJoinHost
import EtcdLifecycle
import EtcdMemberServices
import EtcdMonitoring
import EtcdPeers
import EtcdPlatform
import EtcdRecovery
import EtcdStartPlan
import EtcdStoreFiles
import EtcdTelemetry
import EtcdTracing
import EtcdTransport
import EtcdWAL
import Glibc

// Server: assembles a member from the other modules, drives its turns, and keeps house.
//
// It decides as little as possible: `Replica` decides what is replicated, `StateMachine` what an entry does, `MemberServices` what a client gets.
// No other module knows `Member`: each part gets the interfaces that it needs when it is made.

/// Runs a member until it ends.
///
/// - Parameter seed: a random number, for election timeouts and hashes.
package func runMember(
  _ facts: StartFacts, _ stage: Stage, _ configuration: LiveConfiguration, log: Log, seed: UInt64
) -> MemberEnd {
  let settings = facts.settings
  ListeningSockets.holdInherited()
  signal(SIGPIPE, SIG_IGN)
  // As in Go programs: this signal has no use here and must not end the process.
  signal(SIGUSR1, SIG_IGN)
  HeldSignals.hold()
  let phases = PhaseTracker(name: settings.name, isWitness: settings.isWitness)
  phases.enter(.starting, "this member is opening its data")
  let loop = EventLoop()
  defer { loop.close() }
  let main = log.named("etcdmain")
  let isUsed = facts.hasWAL
  announceStart(settings, isUsed: isUsed, log.named("embed"))
  if settings.enableProfiling { log.named("embed")(.notice, "pprof is enabled under /debug/pprof") }
  if let problem = HTTPServer.tooFewDescriptors() {
    log.named("embed")(.critical, problem)
    return .ended(.code(1))
  }
  if settings.locksMemory, mlockall(Int32(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT)) != 0 {
    log.named("embed")(
      .critical,
      "--memory-mlock: cannot lock memory (\(systemText(errno))); give the process the capability IPC_LOCK, or an unlimited "
        + "memlock (LimitMEMLOCK=infinity, ulimit -l unlimited)")
    return .ended(.code(1))
  }
  let wake: Wake = Wake()
  let member: Member
  let accessLog: AccessLog?
  let exporter: SpanExporter?
  do {
    accessLog = try AccessLog.open(settings.clientPorts, loop, log.named("embed"))
    exporter = try SpanExporter(settings.clientPorts.tracing, log: log.named("embed"))
    var reporter: StatusThread?
    defer { reporter?.cancel() }
    // The member's own TLS depends on the SRV records, and its errors are reported after theirs.
    if !isUsed, !settings.discovery.domain.isEmpty {
      reporter = try? StatusThread(
        settings,
        (
          makeTLS(settings, .silent), makeClientGate(settings, .silent),
          makePeerTLS(settings, .silent, isClosed: facts.peerPort.isClosed)
        ), phases, peerPort: facts.peerPort.state, log: log.named("embed"))
    }
    let settings = isUsed ? settings : try settingsWithSRVMembers(settings, log.named("embed"), phases)
    let loaded = MemberPrerequisites(settings, facts.peerPort, isTrial: false, log)
    if let failure = loaded.failures.first { throw failure }
    for warning in [CertificateUse](member: settings).compactMap(\.misuse) {
      log.named("embed")(.warning, warning)
    }
    let tls: MemberTLS = (try loaded.clientTLS.get(), try loaded.clientGate.get(), try loaded.peerTLS.get())
    reporter =
      reporter ?? StatusThread(settings, tls, phases, peerPort: facts.peerPort.state, log: log.named("embed"))
    let tokens = try loaded.tokens.get()
    let backupKeys: BackupKeyFile? = try loaded.backupKeys.get()
    let bootstrap = Bootstrap(
      facts, settings, peerTLS: tls.peers.client, gate: tls.peers.gate, phases: phases, seed: seed,
      tokens: tokens.kind,
      hashPassword: { [cost = settings.bcryptCost] in try? Passwords.hash($0, cost: cost) },
      onCommitted: { wake.signal() }, log: log.named("etcdserver"))
    if facts.mayRepair { stage.restartOnDamage() }
    let start: MemberStart = try bootstrap.carryOutPlan()
    if !settings.join.isOn { try JoinFiles(localDisk.value, settings.directory).removeRecord() }
    DirectoryRecord.write(member: settings.directory.member, wal: settings.directory.wal, main)
    if case .crashed(let signal) = stage.handover {
      reportCrash(signal: Int32(signal) ?? 0, isRepaired: start.isRepaired, main)
    }
    member = Member(
      start, stage, settings, tokens, tls, phases, seed: seed, wake: wake, backupKeys: backupKeys,
      records: try loaded.records.get(), spans: exporter?.queue,
      loop: loop,
      log: log.named("etcdserver"))
    member.ports.clients.onRequestEnd = accessLog?.record
    announceQuota(settings, log.named("etcdserver"))
    phases.enter(.starting, "this member is verifying its data")
    if isUsed { try member.checks.corruption.checkAtStart(bootstrap.remoteCluster, locate: bootstrap.locate) }
    try member.start(tls, stage.handover, isForced: facts.force != nil, held: reporter?.finish() ?? ([], []))
    announceServing(settings, member: member.driver.id.hex, log.named("embed"))
  } catch BootstrapError.discovery(let failure) {
    // Only etcd 3.6 knows the other kind of token, and it has no such proxy.
    if failure == .full, settings.discoveryFallback == "proxy", !settings.discovery.url.isEmpty {
      announceFallback(settings, main)
      return .clusterIsFull
    }
    explain(failure, settings, main)
    return .ended(.code(1))
  } catch let error as BootstrapError
    where settings.join.isOn && JoinFiles(localDisk.value, settings.directory).hasData
  {
    main(.critical, "\(error)")
    ListeningSockets.keep()
    return .ended(stage.enter(.failed("\(error)")))
  } catch {
    logFailedStart(error, settings, main)
    return .ended(.code(1))
  }
  let signals = ProgramSignals(
    loop, configuration, main, reopenLogs: { accessLog?.reopen() }, stop: { member.exitGracefully(signal: $1) })
  signals.started()
  member.run(wake)
  accessLog?.close()
  exporter?.close()
  if settings.logging.format == .zap {
    log.named("embed")(.info, "closed etcd server", LogField("name", settings.name))
  }
  if let damage: Damage = member.checks.repair.damage, member.exit == .damaged {
    stage.restart(damage: damage.reason)
    main(.critical, "\(damage.reason). The next start repairs this member")
  }
  if member.exit == .failure && member.handover == nil || member.exit == .damaged { return .ended(.code(1)) }
  let end = signals.finish()
  return .ended(member.handover.map(stage.enter) ?? end)
}

/// A damaged page of the mapped store can cause a crash, and so can a bug. The start has verified the store, which tells the two apart.
private func reportCrash(signal: Int32, isRepaired: Bool, _ log: Log) {
  let text = "the member crashed with signal \(signal) (\(signalText(signal)))"
  guard !isRepaired else {
    return log(.error, "\(text), probably because of the damage that was just repaired")
  }
  log(
    .critical,
    "\(text). Its store is intact, so this is a bug or a fault of the memory, not of the disk. The member goes on with its own data. "
      + "Please report the crash, with the core file if there is one")
}

/// How a member ended.
package enum MemberEnd: Sendable, Equatable {
  case ended(ProgramEnd)
  /// The discovered cluster is complete already, and `--discovery-fallback` is `proxy`: start a proxy with the same settings.
  /// Nothing was written, and nothing is open.
  case clusterIsFull
}
