import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdInternalClient

// register: announces a service for as long as it runs. Go etcd has no such command.

extension Command {
  package static let register: Command = Command(
    use: "register [options] <key> <value> [-- command arg1 arg2 ...]",
    short: "Keeps a key under a lease while a service runs",
    long: """
      Puts the key, and keeps it until this command is stopped. The key is removed when the check fails,
      and expires after the TTL if this process or its machine dies. It returns after an outage, a restore or a
      deletion. If another process overwrites the key, this one leaves it alone until it is gone.

      The check runs every second. An http:// or https:// URL must return a status from 200 to 299, a tcp:// URL
      must accept a connection, and a shell command must exit with status 0. The time limit of a check is a quarter
      of the TTL, at least one second and at most --command-timeout.

      With a command, this runs the service, passes signals on to it, and exits with its status.
      """,
    flags: [
      .duration("ttl", "time after which the key expires if this process dies", default: "10s"),
      .text("check", "health check: an http://, https:// or tcp:// URL, or a shell command"),
      .integer("check-failures", "consecutive failed checks after which the key is removed", default: 2),
      .text("check-cacert", "CA bundle that an https:// check trusts instead of the system's"),
    ], isOurs: true
  ) { invocation throws(Failure) in try Registrar(invocation).run() }
}

/// Decides when the key should exist.
private final class Registrar {
  private let session: AgentSession
  private let registration: Registration
  private let check: HealthCheck?
  private let name: String
  private let interval: TimeSpan
  private let service: RegisteredService
  /// Grows while steps fail, so that a fleet does not overload a cluster that is recovering.
  private var retryPause: TimeSpan = Limits.Agent.retryPause
  /// The revision of the write that the log has last reported. Nil while the key is meant to be away.
  private var reportedWrite: Int64?

  init(_ invocation: Invocation) throws(Failure) {
    let (key, value, command) = try invocation.argumentsAndCommand(
      "register needs a key and a value, and then optionally -- and a command")
    let ttl: TimeSpan = invocation.flags.duration("ttl")
    guard !key.bytes.isEmpty else { throw .badArguments("the key is empty") }
    guard ttl >= .seconds(1) else { throw .badArguments("--ttl must be at least 1s") }
    guard invocation.flags.duration("command-timeout") > .zero else {
      throw .badArguments("--command-timeout must be positive")
    }
    let options: CheckOptions? = try CheckOptions(invocation)
    // A renewal can time out twice and still succeed in time.
    let timeout: TimeSpan = min(
      invocation.flags.duration("command-timeout"), max(.seconds(1), TimeSpan(nanoseconds: ttl.nanoseconds / 4))
    )
    service = RegisteredService(command, on: invocation.loop)
    name = goQuoted(key.bytes)
    interval = min(TimeSpan(nanoseconds: ttl.nanoseconds / 3), Limits.Agent.longestRenewalInterval)
    session = try AgentSession(invocation, subject: "the key \(name)", timeout: timeout)
    check = options.map { [session, name] options in
      HealthCheck(options, on: invocation.loop, timeLimit: timeout) {
        Self.log($0, about: name, failures: options.failures, in: session)
      }
    }
    registration = Registration(
      session, key: key.bytes, value: value.bytes, ttlSeconds: (ttl.nanoseconds - 1) / 1_000_000_000 + 1)
  }

  private var isOver: Bool { service.isOver }
  private var isWanted: Bool { check?.isHealthy != false && !isOver }

  func run() throws(Failure) {
    try service.start()
    check?.start()
    defer { check?.awaitEnd() }
    while !isOver {
      let wasWanted: Bool = isWanted
      session.isCutShort = { [unowned self] in isOver || isWanted != wasWanted }
      let began: Instant = session.loop.clock
      let period: TimeSpan = try step()
      session.loop.pause(max(.zero, period - (session.loop.clock - began)), unless: session.isCutShort)
    }
    check?.stop()
    try finish()
  }

  /// Returns the time from the start of this step to that of the next, so that a slow step does not delay the next renewal.
  private func step() throws(Failure) -> TimeSpan {
    do throws(RPCFailure) {
      let period: TimeSpan = isWanted ? try keepRegistered() : try keepAway()
      retryPause = Limits.Agent.retryPause
      return period
    } catch {
      // A service keeps running, whatever becomes of its registration.
      if error.isLasting, !session.isReady, !service.hasCommand {
        throw Failure(.error, session.explain(error))
      }
      session.report(error)
      defer { retryPause = min(retryPause + retryPause, Limits.Agent.longestRetryPause) }
      return error.isLasting ? interval : min(retryPause, interval)
    }
  }

  private func keepRegistered() throws(RPCFailure) -> TimeSpan {
    let state: Registration.State? = try registration.maintain()
    session.reportContact()
    // The check may have failed in the same turn as the reply came.
    guard isWanted, let state else { return Limits.Agent.retryPause }
    switch state {
    case .takenOver:
      reportedWrite = nil
      session.report("key", "another process has taken over \(name)")
      return min(interval, Limits.Agent.longestRetryPause)
    case .registered:
      let wasLost: Bool = reportedWrite != nil && reportedWrite != registration.writtenAt
      reportedWrite = registration.writtenAt
      let line: String = "registered \(name)" + (wasLost ? " again, because it was lost" : "")
      session.report("key", state: "registered", isNews: wasLost, line)
      session.reportReady()
      return interval
    }
  }

  private func keepAway() throws(RPCFailure) -> TimeSpan {
    reportedWrite = nil
    if try registration.keepAway() { session.reportContact() }
    return interval
  }

  private static func log(
    _ news: CheckHistory.News, about name: String, failures: Int, in session: AgentSession
  ) {
    switch news {
    case .fails(let failure):
      session.report("key", isNews: true, "\(name) is not registered, because the check fails: \(failure.text)")
    case .tolerated(let failure):
      Output.errorLine(
        "a check has failed, and \(failures) failures in a row would remove \(name): \(failure.text)")
    case .passesAgain: Output.errorLine("the check passes")
    }
  }

  /// The key goes first, so that clients stop coming while the service still runs.
  private func finish() throws(Failure) {
    var isLate: Bool = false
    let timer = Timer(session.loop, after: Limits.Agent.removalTime) { isLate = true }
    session.isCutShort = { isLate }
    let wasThere: Bool = registration.mayExist
    var reason: String = "the cluster does not respond"
    // An election or the restart of a proxy may be over in time.
    while registration.mayExist, !isLate {
      do throws(RPCFailure) { try registration.remove() } catch {
        if !isLate { reason = session.explain(error) }
        if error.isLasting { break }
        session.loop.pause(Limits.Agent.retryPause) { isLate }
      }
    }
    timer.cancel()
    if registration.mayExist {
      session.report("key", "cannot unregister \(name), which will expire after its TTL: \(reason)")
    } else if wasThere {
      session.report("key", "unregistered \(name)")
    }
    try service.finish()
  }
}
