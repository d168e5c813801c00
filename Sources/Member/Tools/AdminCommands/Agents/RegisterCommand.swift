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
      Puts the key, and keeps it until this command is stopped. The key is removed at once when the check fails,
      and expires after the TTL if this process or its machine dies. It returns after an outage, a restore or a
      deletion. If another process overwrites the key, this one leaves it alone until it is gone.

      With a command, this runs the service, passes signals on to it, and exits with its status.
      """,
    flags: [
      .duration("ttl", "time after which the key expires if this process dies", default: "10s"),
      .text("check", "HTTP URL that must return a status of 200 to 299; it is requested every second"),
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

  init(_ invocation: Invocation) throws(Failure) {
    let (key, value, command) = try invocation.argumentsAndCommand(
      "register needs a key and a value, and then optionally -- and a command")
    let ttl: TimeSpan = invocation.flags.duration("ttl")
    guard !key.bytes.isEmpty else { throw .badArguments("the key is empty") }
    guard ttl >= .seconds(1) else { throw .badArguments("--ttl must be at least 1s") }
    // A renewal can fail at two endpoints and still reach the third in time.
    let timeout: TimeSpan = min(
      invocation.flags.duration("command-timeout"), max(.seconds(1), TimeSpan(nanoseconds: ttl.nanoseconds / 4))
    )
    service = RegisteredService(command, on: invocation.loop)
    name = goQuoted(key.bytes)
    interval = min(TimeSpan(nanoseconds: ttl.nanoseconds / 3), Limits.Agent.longestRenewalInterval)
    check =
      invocation.flags.isChanged("check")
      ? try HealthCheck(invocation.flags.text("check"), on: invocation.loop, timeout: timeout) : nil
    session = try AgentSession(invocation, timeout: timeout)
    registration = Registration(
      session, key: key.bytes, value: value.bytes, ttlSeconds: (ttl.nanoseconds - 1) / 1_000_000_000 + 1)
  }

  private var isOver: Bool { service.isOver }
  private var isWanted: Bool { check?.problem == nil && !isOver }

  func run() throws(Failure) {
    try service.start()
    session.loop.turn { check?.hasResult != false || isOver }
    while !isOver {
      let wasWanted: Bool = isWanted
      session.isCutShort = { [unowned self] in isOver || isWanted != wasWanted }
      let pause: TimeSpan = try step()
      session.loop.pause(pause, unless: session.isCutShort)
    }
    try finish()
  }

  /// Returns the time until the next step.
  private func step() throws(Failure) -> TimeSpan {
    do throws(RPCFailure) {
      if let problem = check?.problem {
        session.report(
          "key", state: "failing", "\(name) is not registered, because the check fails: \(goQuoted(problem))")
        try registration.remove()
        return interval
      }
      let state: Registration.State? = try registration.maintain()
      session.reportContact()
      switch state {
      case nil: return Limits.Agent.retryPause
      case .takenOver?: session.report("key", "another process has taken over \(name)")
      case .registered?:
        session.report("key", "registered \(name)")
        session.reportReady()
      }
      return interval
    } catch {
      // A service keeps running, whatever becomes of its registration.
      if error.isLasting, !session.isReady, !service.hasCommand { throw Failure(.error, error.explained) }
      session.report(error)
      return error.isLasting ? interval : Limits.Agent.retryPause
    }
  }

  /// The key goes first, so that clients stop coming while the service still runs.
  private func finish() throws(Failure) {
    var isLate: Bool = false
    let timer = Timer(session.loop, after: Limits.Agent.removalTime) { isLate = true }
    session.isCutShort = { isLate }
    let wasThere: Bool = registration.mayExist
    let isRemoved: Bool = withExtendedLifetime(timer) { (try? registration.remove()) != nil }
    if wasThere {
      session.report(
        "key", isRemoved ? "unregistered \(name)" : "cannot unregister \(name), which will expire after its TTL"
      )
    }
    try service.finish()
  }
}
