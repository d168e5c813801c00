import EtcdBase
import EtcdWire

/// A healthy cluster, and proxies that find it in DNS. One kind of query at a time fails, is late or comes back empty, before the first
/// start and later. The records change meanwhile.
///
/// A proxy that serves must keep serving, and one that does not must serve within its refresh interval after the repair.
final class DiscoveryDrill {
  /// For the queries that are under way at the repair, a restart by the supervisor, and the first connection.
  private static let allowance: TimeSpan = .seconds(9)

  private let zone: Zone = Zone()
  private let caller: Caller = Caller("the discovery drill", user: nil)
  private var served: Set<String> = []
  private var repairedAt: Instant?

  init() {
    fabric.zone = zone
    // A load balancer, which serves no peer port.
    if chance.oneIn(2) { fabric.groups[Zone.domain] = [Machine("balancer")] }
    zone.records[.peers] = world.members
    if needsClientRecords || chance.oneIn(2) { zone.records[.clients] = [world.members[0]] }
    if !chance.oneIn(4) { drawFault() }
  }

  private var needsClientRecords: Bool {
    world.proxies.contains { $0.plan.options["discovery-srv-records"] == "client" }
  }
  private var needsPeerRecords: Bool {
    world.proxies.contains {
      $0.plan.options["discovery-srv-records"] == "server" || $0.plan.options["join"] != nil
    }
  }

  /// A start may give up while it has found no member.
  func mayExit(_ proxy: ProxyHost) -> Bool {
    !served.contains(proxy.name) && (repairedAt.map { now - $0 < Self.allowance } ?? true)
  }

  func play(until end: Instant) {
    expect(poll(atMost: .seconds(30)) { world.leader != nil }, "the members elect no leader")
    repeat {
      watch(for: .seconds(5) + chance.span(upTo: .seconds(20)))
      if chance.oneIn(2) { moveClientRecord() }
      say("DNS is repaired")
      zone.fault = nil
      repairedAt = now
      for proxy in world.proxies {
        expectService(at: proxy, within: refreshInterval(of: proxy) + Self.allowance)
      }
      if chance.oneIn(3) { changeKindOfRecords() }
      drawFault()
      if chance.oneIn(3), let proxy = chance.pick(world.proxies) {
        served.remove(proxy.name)
        proxy.kill(losesPower: false, downFor: .zero)
      }
    } while now < end
  }

  /// Without one, a failed lookup is retried within ten seconds.
  private func refreshInterval(of proxy: ProxyHost) -> TimeSpan {
    let seconds = proxy.plan.options["refresh-interval"].flatMap { Int64($0.dropLast()) } ?? 0
    return .seconds(seconds > 0 ? seconds : 10)
  }

  private func drawFault() {
    let queries = chance.oneIn(5) ? Zone.Query.allCases : [chance.pick(Zone.Query.allCases) ?? .addresses]
    let effect: Zone.Effect = chance.among(
      .fails(after: .zero), .fails(after: .seconds(5)), .late(.seconds(4)), .empty)
    say("the DNS queries \(queries) meet the fault \(effect)")
    zone.fault = (queries, effect)
    repairedAt = nil
    counts.add("DNS faults")
  }

  private func watch(for span: TimeSpan) {
    let end = now + span
    while now < end {
      for proxy in world.proxies {
        if serves(proxy) {
          served.insert(proxy.name)
        } else {
          expect(
            !served.contains(proxy.name),
            "\(proxy.name) stops serving because of DNS\n\(proxy.lines.joined(separator: "\n"))")
        }
      }
      sleep(.milliseconds(500))
    }
  }

  /// The client record names another member, and the former one becomes unreachable, while an unrelated query fails.
  private func moveClientRecord() {
    guard let former = zone.records[.clients]?.first,
      let next = chance.pick(world.members.filter { $0 !== former }),
      Set(zone.fault?.queries ?? []).isDisjoint(with: [.clients, .addresses])
    else { return }
    say("the client record moves to \(next.name)")
    zone.records[.clients] = [next]
    let followers = world.proxies.filter {
      $0.plan.options["refresh-interval"] == "0s" && served.contains($0.name)
    }
    // The watcher may be in a slow query, and the next one is slow too.
    watch(for: .seconds(Int64(zone.timeToLive) + 12))
    let reconnect = fabric.impair(
      world.nemesis.both(.refusal, followers.map(\.machine), [former.machine], port: 2379))
    for proxy in followers { expectService(at: proxy, within: .seconds(3)) }
    reconnect()
    counts.add("moved records")
  }

  /// The domain gets client records, and may lose its peer records, or it loses its client records.
  private func changeKindOfRecords() {
    if zone.records[.clients] == nil {
      zone.records[.clients] = [world.members[0]]
      if !needsPeerRecords { zone.records[.peers] = nil }
    } else if !needsClientRecords {
      zone.records = [.peers: world.members]
    }
    say("the domain has the records \(zone.records.keys.map(\.rawValue).sorted())")
    watch(for: .seconds(15))
    counts.add("changed kinds of records")
  }

  private func expectService(at proxy: ProxyHost, within limit: TimeSpan) {
    let end = (repairedAt ?? now) + limit
    expect(
      poll(atMost: max(.zero, end - now), every: .milliseconds(200)) { serves(proxy) },
      "\(proxy.name) has not found its members within \(limit.text)\n\(proxy.lines.joined(separator: "\n"))")
    served.insert(proxy.name)
  }

  private func serves(_ proxy: ProxyHost) -> Bool {
    caller.use(proxy)
    defer { caller.disconnect() }
    // One that has served may be busy with a slow lookup for a new connection.
    let timeout: TimeSpan = served.contains(proxy.name) ? .seconds(3) : .milliseconds(300)
    let reply: Reply<RangeResponse> = caller.call("KV/Range", RangeRequest(key: Keys.key(0)), timeout: timeout)
      .0
    guard case .success = reply else { return false }
    // A restarted mirror answers reads from its saved copy, so only this shows that it has found a member.
    let status: Reply<StatusResponse> = caller.call("Maintenance/Status", StatusRequest(), timeout: timeout).0
    return status.value?.header?.staleSeconds == 0
  }
}
