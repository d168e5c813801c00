import EtcdBase

/// Sends requests without the secret to the peer ports, and judges the replies by the flags with which the members were started.
final class PeerPortChecker {
  /// Every member and witness serves it while its peer port is open.
  static let path: String = "/raft/probing"

  /// No peer port may open again, even after a crash.
  var isClosedForGood: Bool = world.plan.secrets != .none
  /// By member: the number of its latest start after which it has refused a request.
  private var closedStarts: [String: Int] = [:]

  var areAllClosed: Bool { world.members.allSatisfy { closedStarts[$0.name] == $0.starts } }

  func watch(_ host: MemberHost) {
    let caller = Caller("the stranger at a peer port")
    caller.use(host)
    caller.port = 2380
    caller.tls = nil
    while world.hasTraffic {
      let starts = host.starts
      let mustRefuse = isClosedForGood || closedStarts[host.name] == starts
      let status = caller.fetch("GET", Self.path, timeout: .seconds(1)).status
      if status == 426 {
        expect(
          world.members.allSatisfy { $0.secrets != .none },
          "\(host.name) closes its peer port before all members have the secret")
        counts.add("refusals of peer ports")
        if host.starts == starts { closedStarts[host.name] = starts }
      } else if status != 0, isClosedForGood || host.starts == starts {
        expect(!mustRefuse, "the closed peer port of \(host.name) replies to a stranger with \(status)")
      }
      caller.wait(atMost: chance.span(upTo: .milliseconds(600)))
    }
    caller.disconnect()
  }
}
