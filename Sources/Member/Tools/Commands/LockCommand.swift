import Base
import Client
import Config
import Wire

// lock, elect. As etcd 3.4: etcdctl/ctlv3/command/{lock,elect}_command.go.

extension Command {
  static let lock: Command = Command(
    use: "lock <lockname> [exec-command arg1 arg2 ...]", short: "Acquires a named lock",
    flags: [.integer("ttl", "timeout for session", default: 10)]
  ) { invocation throws(Failure) in
    guard let name = invocation.arguments.first else {
      throw .badArguments("lock takes a lock name argument and an optional command to execute")
    }
    let session = try Session(invocation, ttl: invocation.flags.integer("ttl"))
    let interruption = Interruption(invocation.loop)
    var waiter = Waiter(invocation, name: name.bytes, session)
    do throws(Failure) {
      try waiter.enter([], interruption)
      try waiter.wait(interruption)
      try waiter.verify(interruption, ifLost: "mutex: session is expired")
    } catch {
      waiter.leaveQuietly()
      throw error
    }
    let command = Array(invocation.arguments.dropFirst())
    if command.isEmpty {
      try hold(waiter, session, interruption)
    } else {
      try run(command, waiter, invocation)
    }
  }

  /// Prints the key, and holds the lock until a signal arrives.
  private static func hold(
    _ waiter: Waiter, _ session: Session, _ interruption: Interruption
  ) throws(Failure) {
    let reply = try waiter.pair(interruption)
    if reply.kvs.isEmpty { throw Failure(.error, "lock lost on init") }
    try waiter.invocation.printer().get(reply)
    waiter.invocation.turn { interruption.isRaised || session.isExpired }
    guard interruption.isRaised else { throw Failure(.error, "session expired") }
    try waiter.leave()
  }

  /// Runs a command while the lock is held. Signals are not forwarded to the command.
  private static func run(
    _ command: [Argument], _ waiter: Waiter, _ invocation: Invocation
  ) throws(Failure) {
    let fault = Child.run(
      command, on: invocation.loop,
      environment: [
        ("ETCD_LOCK_KEY", waiter.key), ("ETCD_LOCK_REV", "\(waiter.header.revision)".bytes),
      ])
    if let fault {
      waiter.leaveQuietly()
      // As etcd 3.5: scripts learn how their command has ended.
      throw Failure(fault.code, fault.reason)
    }
    try waiter.leave()
  }
}
