import EtcdBase
import EtcdWire
import Testing

@testable import EtcdProxyServer
@testable import EtcdUpstream

func at(_ milliseconds: Int64) -> Instant { Instant(nanoseconds: milliseconds * 1_000_000) }

/// Three endpoints, whose IDs are their indices.
@Suite final class EndpointTableTests {
  private var table = EndpointTable(.init(failureWait: .seconds(1)))

  init() { start() }

  private func start(priorities: [UInt16] = [0, 0, 0], weights: [Int] = [0, 0, 0]) {
    table.replace(by: priorities.indices.map { ($0, priorities[$0], weights[$0]) }, at: at(0))
    for id in table.takeDueProbes(at: at(0)) { probe(id, .healthy, 0) }
  }

  private func probe(_ id: Int, _ state: EndpointHealth.State, _ time: Int64) {
    table.probed(id, EndpointHealth(state), at: at(time))
  }
  private func fail(_ ids: Int...) {
    for id in ids { table.failed(id, EndpointHealth(.unreachable), at: at(0)) }
  }
  private func due(_ time: Int64) -> [Int] { table.takeDueProbes(at: at(time)) }

  private func picks(
    _ count: Int = 6, without tried: [Int] = [], connected: Bool = false, learner: Bool = false
  ) -> [Int] {
    let all = (0..<count).map { _ in table.pick(without: tried, amongConnected: connected) { learner } }
    return table.records.indices.map { index in all.count { $0 == index } }
  }

  /// Answers every probe until `end`, and returns the times of those of endpoint 0.
  @discardableResult
  private func run(until end: Int64, _ health: (Int) -> EndpointHealth) -> [Int64] {
    var times: [Int64] = []
    while let now = table.nextDeadline, now <= at(end) {
      for id in table.takeDueProbes(at: now) {
        if id == 0 { times.append(now.nanoseconds / 1_000_000) }
        table.probed(id, health(id), at: now)
      }
    }
    return times
  }

  @Test func `a late endpoint ranks below healthy ones, but above those in a worse state`() {
    table.setLateness(.slow, of: 0)
    #expect(picks() == [0, 3, 3] && table.hasAlternative(to: 0))
    table.setLateness(.slow, of: 1)
    probe(2, .leaderless, 1)
    #expect(picks() == [3, 3, 0] && !table.hasAlternative(to: 0))
  }

  @Test func `while all members are slow, as during an election, a stalled one is still avoided`() {
    for id in 0...2 { table.setLateness(id == 0 ? .stalled : .slow, of: id) }
    #expect(picks() == [0, 3, 3] && table.hasAlternative(to: 0) && !table.hasAlternative(to: 1))
  }

  // MARK: Every mode against every fault

  enum Fault: CaseIterable { case dead, frozen, leaderless, learner, foreign, cutOffProxy }

  private func health(_ fault: Fault, byPage: Bool) -> EndpointHealth {
    func reply(_ call: RPCStatus, page: String?) -> EndpointHealth {
      guard byPage, let page else { return EndpointHealth.interpret(status: 200, body: [], call: call).health }
      return EndpointHealth.interpret(status: 503, body: page.bytes, call: nil).health
    }
    return switch fault {
    case .dead: EndpointHealth(.unreachable)
    case .frozen: EndpointHealth(.silent)
    case .foreign: EndpointHealth(.foreign)
    case .leaderless: reply(.noLeader, page: #"{"health":"false","reason":"RAFT NO LEADER"}"#)
    case .learner: reply(.notSupportedForLearner, page: nil)
    case .cutOffProxy:
      reply(
        RPCStatus(.unavailable, "etcdproxy: zero endpoints"), page: #"{"message":"httpproxy: zero endpoints"}"#)
    }
  }

  @Test(
    arguments: ["--proxy=readonly", "proxy --join=p --namespace=n", "grpc-proxy start", "gateway start"],
    Fault.allCases)
  func `every proxy avoids a faulty endpoint, and returns to it`(line: String, fault: Fault) throws {
    let settings = try configuration(line).upstream
    table.reconfigure(settings.timings, prefersNearest: false, at: at(0))
    let (good, bad) = (EndpointHealth(.healthy, role: .voter), health(fault, byPage: settings.probesPage))
    #expect(run(until: 60_000) { _ in good }.count <= 30)
    run(until: 67_000) { $0 == 0 ? bad : good }
    #expect(picks() == [0, 3, 3] && picks(connected: true) == [0, 3, 3])
    if [.frozen, .leaderless, .cutOffProxy].contains(fault) {
      table.probed(0, bad, at: at(67_000))
      let flow = EndpointTable.Flow(
        lastReceived: at(60_000), silentSince: bad.state == .silent ? at(65_000) : nil)
      #expect(table.departures(of: [flow], to: 0, at: at(67_000)) != [nil])
    }
    run(until: 600_000) { _ in bad }
    let isHealthy = table.checkHealth(at: at(600_000))
    #expect(isHealthy == false)
    run(until: 605_000) { _ in good }
    #expect(picks() == [2, 2, 2])
  }

  // MARK: Requests

  @Test func `requests go to the endpoint with the fewest open ones`() {
    for id in [0, 1, 1] { _ = table.requestStarted(id) }
    #expect(picks() == [0, 0, 6] && picks(connected: true) == [2, 2, 2])
    for id in [0, 1, 1] { table.requestFinished(id) }
    #expect(table.openRequests == 0)
  }

  @Test func `a request tries healthy, unhealthy and failed endpoints in this order, each once`() {
    fail(0)
    probe(1, .unhealthy, 1)
    _ = table.requestStarted(2)
    #expect(
      [[], [2], [2, 1], [2, 1, 0]].map { picks(1, without: $0) } == [
        [0, 0, 1], [0, 1, 0], [1, 0, 0], [0, 0, 0],
      ])
  }

  @Test func `a foreign endpoint is no last resort, even after it has stopped`() {
    probe(0, .foreign, 1)
    probe(0, .unreachable, 2)
    #expect(picks(without: [1, 2]) == [0, 0, 0])
  }

  @Test func `a learner gets only requests that it serves, and only when no voter is available`() {
    table.found(.learner, at: 1)
    table.found(.witness, at: 2)
    #expect(picks(learner: true) == [6, 0, 0])
    fail(0)
    #expect(picks(learner: true) == [0, 6, 0] && picks() == [6, 0, 0])
    #expect(picks(without: [0]) == [0, 0, 0] && picks(without: [0, 1], learner: true) == [0, 0, 0])
    // No endpoint is a voter now.
    table.found(.witness, at: 0)
    #expect(picks() == [0, 6, 0])
  }

  @Test(arguments: [0, 5]) func `a later priority serves only when no earlier one does`(weight: Int) {
    start(priorities: [20, 10], weights: [weight, weight])
    #expect(picks() == [0, 6])
    fail(1)
    #expect(picks() == [6, 0])
    fail(0)
    #expect(picks() == [0, 6])
  }

  @Test func `requests are shared by weight, and an endpoint without one is chosen rarely`() {
    start(weights: [70, 30, 0])
    #expect(zip([13_200...14_400, 5_400...6_500, 100...320], picks(20_000)).allSatisfy { $0.contains($1) })
  }

  @Test func `the nearest endpoints serve, and another one only when they have failed`() {
    table.reconfigure(.init(failureWait: .seconds(1)), prefersNearest: true, at: at(0))
    // One slow packet changes nothing.
    for (id, time): (Int, Int64) in [(0, 40), (1, 2), (2, 4), (2, 6)] {
      table.measured(id, .milliseconds(time))
    }
    #expect(picks() == [0, 3, 3])
    fail(1, 2)
    #expect(picks() == [6, 0, 0])
  }

  @Test func `endpoints that stay in a new list keep their state`() {
    fail(0)
    table.replace(by: [(0, 0, 0), (7, 0, 0)], at: at(1))
    #expect(picks() == [0, 6] && picks(connected: true) == [0, 0])
  }

  // MARK: Probes

  @Test func `a failed endpoint is probed at growing intervals, up to the failure wait`() {
    fail(0, 0)
    #expect(
      run(until: 4_000) { EndpointHealth($0 == 0 ? .unreachable : .healthy) } == [
        100, 300, 700, 1_500, 2_500, 3_500,
      ])
  }

  @Test func `a failure wait shorter than the first pause holds`() {
    table.reconfigure(.init(failureWait: .milliseconds(20)), prefersNearest: false, at: at(0))
    fail(0)
    #expect(table.nextDeadline == at(20))
  }

  @Test func `a late endpoint is probed soon, but not over and over, and once at a time`() {
    table.probeSoon(0, at: at(5))
    #expect(due(249) == [] && due(250) == [0])
    table.probeSoon(0, at: at(600))
    fail(0)
    #expect(due(20_000) == [1, 2])
  }

  @Test func `an endpoint that loses its connection gets no calls until a probe has passed a new one`() {
    table.lostConnection(0, "EOF", at: at(2))
    #expect(picks(without: [1, 2], connected: true) == [0, 0, 0] && due(2) == [0])
    probe(0, .healthy, 3)
    #expect(picks(connected: true) == [2, 2, 2])
  }

  @Test func `an endpoint that only ignores new connections keeps its open ones`() {
    table.lostConnection(0, "EOF", at: at(1))
    probe(1, .opaque, 1)
    for time: Int64 in [2, 3] { for id in 0...2 { probe(id, .silent, time) } }
    #expect(table.records.map(\.silentSince) == [nil, nil, at(2)])
  }

  @Test(arguments: [EndpointHealth.State.leaderless, .silent])
  func `connections are given up only after another endpoint has done better for a while`(
    state: EndpointHealth.State
  ) {
    func leaves(_ time: Int64) -> Bool {
      probe(0, state, time)
      return table.departures(of: [EndpointTable.Flow(lastReceived: at(0))], to: 0, at: at(time)) != [nil]
    }
    probe(0, state, 10)
    #expect(!leaves(5_000))
    for id in [1, 2] { probe(id, state, 20) }
    #expect(!leaves(5_000))
    probe(1, .healthy, 5_100)
    #expect(!leaves(6_500) && leaves(6_600))
  }

  @Test func `a new connection to a leaderless member is not closed at once`() {
    probe(0, .leaderless, 10)
    probe(1, .healthy, 5_000)
    probe(0, .leaderless, 5_000)
    let flows = [0, 4_990].map { EndpointTable.Flow(lastReceived: at(5_000), readySince: at($0)) }
    #expect(table.departures(of: flows, to: 0, at: at(5_000)) == [.withEndpoint, nil])
  }

  @Test func `the leader's word ends the wait only for a member from which nothing arrives`() {
    let silent = EndpointTable.Flow(lastReceived: at(0), silentSince: at(1_000), isLostByLeader: true)
    var other = EndpointTable.Flow(lastReceived: at(900), canBeChallenged: true, isLostByLeader: true)
    #expect(table.departures(of: [silent, other], to: 0, at: at(1_000)) == [nil, nil])
    other.lastReceived = at(0)
    #expect(table.departures(of: [silent, other], to: 0, at: at(1_000)) == [.lostByLeader, .lostByLeader])
  }
}
