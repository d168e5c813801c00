import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdPlatform
import EtcdV3Support
import EtcdWire

// lock, elect. As etcd 3.4: etcdctl/ctlv3/command/{lock,elect}_command.go.

extension Command {
  static let lock: Command = Command(
    use: "lock <lockname> [exec-command arg1 arg2 ...]", short: "Acquires a named lock",
    flags: [
      .integer(
        "ttl", "timeout for session; 60 by default with a command, which is stopped if the lock is lost",
        default: 10)
    ]
  ) { invocation throws(Failure) in
    guard let name = invocation.arguments.first else {
      throw .badArguments("lock takes a lock name argument and an optional command to execute")
    }
    let command = Array(invocation.arguments.dropFirst())
    // An outage that approaches the TTL stops the command, so the default must outlast a short one.
    let usesFlag: Bool = command.isEmpty || invocation.flags.isChanged("ttl")
    let session = try Session(invocation, ttl: usesFlag ? invocation.flags.integer("ttl") : Session.standardTTL)
    var waiter = Waiter(invocation, name: name.bytes, session)
    try waiter.acquire([], ifLost: "mutex: session is expired")
    guard command.isEmpty else { return try run(command, waiter, invocation) }
    let pair = try waiter.pair()
    if pair.kvs.isEmpty { throw Failure(.error, "lock lost on init") }
    try waiter.hold(pair, ifExpired: "session expired")
  }

  /// Runs a command while the lock is held, and releases the lock.
  private static func run(_ command: [Argument], _ waiter: Waiter, _ invocation: Invocation) throws(Failure) {
    do throws(Failure) { try supervise(command, waiter, invocation.loop) } catch {
      waiter.leaveQuietly()
      // As etcd 3.5: the exit code is that of the command, so scripts learn how it has ended.
      throw error
    }
    // A key that expires during an outage after the command has finished was held for long enough.
    if try !waiter.leave(), invocation.loop.clock < waiter.session.deadline {
      throw Failure(.error, "the lock was lost before the command finished: \(lossOfKey)")
    }
  }

  private static let lossOfKey: String = "its key was deleted, or its lease has ended"

  /// Passes signals on to the command, and stops it if the lock is lost. Go's etcdctl does neither.
  private static func supervise(_ command: [Argument], _ waiter: Waiter, _ loop: EventLoop) throws(Failure) {
    Daemon.prepare(loop)
    waiter.interruption.includeHangupAndQuit()
    let variables: [String: Bytes?] = [
      "ETCD_LOCK_KEY": waiter.key, "ETCD_LOCK_REV": "\(waiter.header.revision)".bytes,
    ]
    // As in Go, a variable that this process has keeps its value.
    let child = try Supervisor(
      command: command, .foreground, variables: variables.filter { ProcessEnvironment[$0.key] == nil }, on: loop
    )
    waiter.interruption.onSignal = child.forward
    waiter.hold { child.result != nil }
    let isLost: Bool = waiter.isLost
    let stopTime: TimeSpan = isLost ? Limits.Etcdctl.lostLockStopTime : Limits.Etcdctl.lockStopTime
    let deadline: Instant = min(waiter.session.deadline, loop.clock + stopTime)
    // If this process was paused, the command may have finished after the lock was lost.
    if let result: Result<Void, Failure> = child.resultAsInGo, !isLost, loop.clock < deadline {
      // A shell that a signal has ended leaves its children behind, and they must not outlive the lock.
      if waiter.interruption.isRaised, !child.stop(by: deadline) {
        throw Failure(.error, "the command has exited, but some of its processes could not be stopped")
      }
      return try result.get()
    }
    let reason: String = isLost ? lossOfKey : "its lease could not be renewed in time (see --ttl)"
    let stopped: String =
      child.result == nil ? "The command was stopped" : "The command may have run without it"
    let outcome: String =
      child.stop(by: deadline) ? stopped : "The command could not be stopped, and may still be running"
    throw Failure(.error, "the lock was lost: \(reason). \(outcome)")
  }
}
