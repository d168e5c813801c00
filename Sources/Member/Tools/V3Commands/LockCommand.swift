import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdWire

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
    var waiter = Waiter(invocation, name: name.bytes, session)
    try waiter.acquire([], ifLost: "mutex: session is expired")
    let command = Array(invocation.arguments.dropFirst())
    guard command.isEmpty else { return try run(command, waiter, invocation) }
    let pair = try waiter.pair()
    if pair.kvs.isEmpty { throw Failure(.error, "lock lost on init") }
    try waiter.hold(pair, ifExpired: "session expired")
  }

  /// Runs a command while the lock is held. Signals are not forwarded to the command.
  private static func run(_ command: [Argument], _ waiter: Waiter, _ invocation: Invocation) throws(Failure) {
    do throws(Failure) {
      try Child.run(
        command, on: invocation.loop,
        environment: [("ETCD_LOCK_KEY", waiter.key), ("ETCD_LOCK_REV", "\(waiter.header.revision)".bytes)])
    } catch {
      waiter.leaveQuietly()
      // As etcd 3.5: the exit code is that of the command, so scripts learn how it has ended.
      throw error
    }
    try waiter.leave()
  }
}
