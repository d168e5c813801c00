import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdInternalClient
import EtcdV3Support
import EtcdWire

extension Command {
  static let elect: Command = Command(
    use: "elect <election-name> [proposal]", short: "Observes and participates in leader election",
    flags: [.bool("listen", "observation mode", shorthand: "l")]
  ) { invocation throws(Failure) in
    let words = invocation.arguments
    guard words.count == 1 || words.count == 2 else {
      throw .badArguments("elect takes one election name argument and an optional proposal argument")
    }
    let listens = invocation.flags.bool("listen")
    invocation.isLongLived = true
    _ = try invocation.client()
    if words.count == 1 {
      guard listens else { throw .badArguments("no proposal argument but -l not set") }
      try observe(words[0].bytes, invocation)
    } else {
      if listens { throw .badArguments("proposal given but -l is set") }
      try campaign(words[0].bytes, words[1].bytes, invocation)
    }
  }

  /// Campaigns until elected, prints the key, and resigns on a signal.
  private static func campaign(_ name: Bytes, _ value: Bytes, _ invocation: Invocation) throws(Failure) {
    var waiter = Waiter(invocation, name: name, try Session(invocation))
    try waiter.acquire(value, ifLost: "election: not leader")
    try waiter.hold(waiter.pair(), ifExpired: "elect: session expired")
  }

  /// Prints each leader and each of its values until a signal arrives.
  private static func observe(_ name: Bytes, _ invocation: Invocation) throws(Failure) {
    // etcd 3.4 creates a session here too. An observer does not need one.
    let interruption = Interruption(invocation.loop)
    let printer = try invocation.printer()
    let prefix = name + [0x2F]
    repeat {
      do throws(Failure) {
        guard var shown = try leader(prefix, invocation, interruption) else { return }
        try printer.get(RangeResponse(header: shown.header, kvs: shown.kvs))
        try follow(&shown, printer, invocation, interruption)
      } catch {
        if interruption.isRaised { return }
        throw Failure(.error, "elect: observer lost")
      }
    } while !interruption.isRaised
  }

  /// Returns the current leader, or waits for the first one. Returns nil on a signal.
  private static func leader(
    _ prefix: Bytes, _ invocation: Invocation, _ interruption: Interruption
  ) throws(Failure) -> RangeResponse? {
    var reply = try invocation.reply(EtcdRPC.range, Waiter.oldest(prefix), interruption)
    if !reply.kvs.isEmpty { return reply }
    let request = WatchCreateRequest(
      key: prefix, rangeEnd: RangeEnd.ofPrefix(prefix), startRevision: reply.header?.revision ?? 0)
    let reader = try WatchReader(invocation, request)
    while let response = try reader.next(interruption) {
      guard let first = response.events.first(where: { $0.type == .put })?.kv else { continue }
      reply.header = response.header
      reply.header?.revision = first.modRevision
      reply.kvs = [first]
      return reply
    }
    return nil
  }

  /// Prints the values of a leader until its key is deleted. As etcd 3.4: they carry the count of the first reply.
  private static func follow(
    _ shown: inout RangeResponse, _ printer: Printer, _ invocation: Invocation, _ interruption: Interruption
  ) throws(Failure) {
    guard let leader = shown.kvs.first else { return }
    let request = WatchCreateRequest(key: leader.key, startRevision: (shown.header?.revision ?? 0) + 1)
    let reader = try WatchReader(invocation, request)
    while let response = try reader.next(interruption) {
      for event in response.events {
        if event.type == .delete { return }
        shown.header = response.header
        shown.kvs = event.kv.map { [$0] } ?? []
        try printer.get(shown)
      }
    }
  }
}
