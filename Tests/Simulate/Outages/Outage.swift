import EtcdBase
import EtcdRaft
import EtcdReplica
import EtcdWire

/// A fault after which no member with a leader answers any proxy.
struct Outage {
  private enum Kind { case silence, refusal, lostQuorum }

  /// A proxy declares an outage three seconds after its first unanswered question.
  private static let verdictTime: TimeSpan = .seconds(5)
  /// A proxy without other requests may ask that question only with its next health probe.
  private static let pageTime: TimeSpan = verdictTime + .seconds(2)

  private let kind: Kind
  private let reconnect: () -> Void

  /// The time in which a request must be answered if it was sent when the outage began.
  var answerTime: TimeSpan { Self.verdictTime + (kind == .lostQuorum ? world.plan.electionTimeout * 2 : .zero) }

  /// Begins the outage.
  init() {
    let members = world.members.map(\.machine)
    let proxies = world.proxies.map(\.machine)
    let hasPeers = world.leader?.replica?.confState.voters.count ?? 0 > 1
    kind = chance.among(.silence, .refusal, hasPeers ? .lostQuorum : .silence)
    say("an outage begins: \(kind)")
    switch kind {
    case .silence: reconnect = fabric.impair(world.nemesis.both(.blackHole, proxies, members))
    case .lostQuorum: reconnect = fabric.impair(world.nemesis.both(.blackHole, members, members, port: 2380))
    case .refusal:
      let refusal = Impairment(.refusal, from: proxies, to: members)
      reconnect = fabric.impair([refusal])
      for socket in fabric.sockets where refusal.covers(socket.route) { socket.reset() }
    }
    world.noteDisturbance()
    guard kind != .lostQuorum else { return }
    for proxy in world.proxies
    where proxy.plan.command == .unified && proxy.plan.options["tcp"] == nil && proxy.plan.upstream == nil {
      world.operatorProcess.spawn { Self.checkPage(of: proxy) }
    }
  }

  func end() {
    reconnect()
    world.noteDisturbance()
  }

  private static func checkPage(of proxy: ProxyHost) {
    let caller = Caller("the outage's monitor")
    caller.use(proxy)
    let path = chance.among("/health", "/version")
    let starts = proxy.starts
    let stream = caller.fetch("GET", path, timeout: pageTime)
    caller.disconnect()
    expect(
      stream.failure?.cause != .gaveUp || proxy.starts != starts,
      "\(proxy.name) does not answer \(path) within \(pageTime.text) when an outage begins")
  }
}
