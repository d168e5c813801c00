import EtcdBase

/// Another program on a proxy's machine. It uses up `--max-open-requests-per-client` at every member, which then refuses the proxy.
final class Neighbor {
  /// Each connection stays below `--max-concurrent-streams`, and together they exceed the limit.
  private static let streams: (connections: Int, each: Int) = (3, 15)

  private(set) static var activeCount: Int = 0
  private var isActive: Bool = true

  /// Nil if the members have no such limit.
  init?(of proxy: ProxyHost) {
    guard world.plan.memberOptions["max-open-requests-per-client"] != nil else { return nil }
    Self.activeCount += 1
    let process = SimulatedProcess(on: proxy.machine)
    for member in world.listedMembers where !member.isWitness {
      for _ in 0..<Self.streams.connections { process.spawn { self.keepStreamsOpen(at: member) } }
    }
  }

  func stop() { if exchange(&isActive, with: false) { Self.activeCount -= 1 } }

  private func keepStreamsOpen(at member: MemberHost) {
    let caller = Caller("the proxy's neighbor")
    caller.use(member)
    var streams: [Stream] = []
    while isActive {
      streams.removeAll(where: \.isOver)
      while isActive, streams.count < Self.streams.each, streams.last?.isOver != true {
        streams.append(caller.open("Watch/Watch"))
      }
      caller.wait(atMost: .milliseconds(500))
    }
    caller.disconnect()
  }
}
