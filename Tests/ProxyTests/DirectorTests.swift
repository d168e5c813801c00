import EtcdBase
import Testing

@testable import EtcdUpstream

private func url(_ text: String) -> EndpointURL {
  do { return try EndpointURL(parsing: text) } catch { fatalError(error.text) }
}
private let a = url("http://10.0.0.1:2379")
private let b = url("http://10.0.0.2:2379")
private let c = url("http://10.0.0.3:2379")
private let peerA = url("http://10.0.0.1:2380")
private let peerB = url("http://10.0.0.2:2380")
private func at(_ milliseconds: Int64) -> Instant { Instant(nanoseconds: milliseconds * 1_000_000) }

private func director(_ clients: [EndpointURL] = [a, b, c], wait: Int64 = 5_000, refresh: Int64 = 30_000)
  -> Director
{
  var made = Director(
    Director.Rules(failureWait: .milliseconds(wait), refreshInterval: .milliseconds(refresh)), peers: [peerA])
  #expect(made.start() == [.fetchMembers([peerA])])
  if !clients.isEmpty {
    _ = made.membersFetched(clients: clients, peers: [peerA, peerB], cluster: 7, at: at(0))
  }
  return made
}

extension Director {
  fileprivate func url(of id: ID) -> EndpointURL? { [a, b, c].first { endpoint(at: $0) == id } }
  fileprivate mutating func destination(without tried: [ID] = []) -> EndpointURL? {
    pick(without: tried).flatMap { url(of: $0) }
  }
  fileprivate mutating func id(of wanted: EndpointURL) -> ID? {
    for _ in 0..<6 {
      if let id = pick(), url(of: id) == wanted { return id }
    }
    return nil
  }
  fileprivate func probes(in effects: [Effect]) -> [EndpointURL] {
    effects.compactMap { if case .probe(_, let url) = $0 { url } else { nil } }
  }
}

private func words(_ effects: [Director.Effect]) -> [String] {
  effects.compactMap {
    switch $0 {
    case .log(_, let text), .logMembers(_, let text): text
    default: nil
    }
  }
}

@Suite struct DirectorTests {
  @Test func `a learner gets only requests that it serves, and only when no voter is available`() throws {
    var director = director()
    let (voter, learner, witness) = try (
      #require(director.endpoint(at: a)), #require(director.endpoint(at: b)), #require(director.endpoint(at: c))
    )
    _ = director.found(.learner, at: learner) + director.found(.witness, at: witness)
    director.requestStarted(voter)
    #expect(director.available == [a])
    #expect(director.pick { true } == voter)
    _ = director.failed(voter, "refused", at: at(1))
    #expect(director.pick { true } == learner)
    #expect(director.pick { false } == voter)
    #expect(director.pick(without: [voter]) == nil)
    #expect(director.pick(without: [voter, learner]) { true } == nil)
    #expect(director.found(.voter, at: learner).contains(.roleChanged(learner)))
    #expect(director.pick() == learner)
  }

  @Test func `a learner gets all requests if no endpoint is a voter`() throws {
    var director = director([a, b])
    _ = try director.found(.witness, at: #require(director.endpoint(at: a)))
    _ = try director.found(.learner, at: #require(director.endpoint(at: b)))
    #expect([director.destination(), director.destination()] == [b, b])
  }

  @Test func `without a list nothing can be forwarded, and the list is fetched again within a second`() {
    var director = director([])
    #expect(director.pick() == nil)
    #expect(words(director.fetchFailed("refused", at: at(0))).count == 1)
    #expect(director.nextDeadline == at(1_000))
    #expect(director.tick(at: at(999)) == [])
    #expect(director.tick(at: at(1_000)) == [.fetchMembers([peerA])])
    // The same reason again is no news.
    #expect(director.fetchFailed("refused", at: at(1_001)) == [])
    #expect(words(director.fetchFailed("another", at: at(2_001))).count == 1)
  }

  @Test func `a list is kept for the next start when it is new, and only then`() {
    var director = director([])
    let first = director.membersFetched(clients: [a], peers: [peerA, peerB], cluster: 7, at: at(0))
    #expect(first.contains(.save([peerA, peerB])))
    let second = director.membersFetched(clients: [a], peers: [peerA, peerB], cluster: 7, at: at(30_000))
    #expect(second == [])
    #expect(director.peers == [peerA, peerB])
  }

  @Test func `a failed fetch leaves the endpoints as they are`() {
    var director = director()
    _ = director.fetchFailed("all peers refused", at: at(30_000))
    #expect(director.available.count == 3)
    #expect(director.destination() != nil)
    let effects = director.membersFetched(clients: [], peers: [peerA], cluster: 7, at: at(31_000))
    #expect(words(effects).first?.contains("no member of the list has a client URL") == true)
    #expect(director.available.count == 3)
  }

  @Test func `peers that DNS names are tried when no known peer answers, and not before`() {
    var director = director()
    let (seedA, seedB) = (url("http://10.0.1.1:2380"), url("http://10.0.1.2:2380"))
    // New records start a fetch from the known peers.
    director.discovered([peerA, seedA], at: at(100))
    #expect(director.tick(at: at(100)).contains(.fetchMembers([peerA, peerB])))
    _ = director.membersFetched(clients: [a], peers: [peerA, peerB], cluster: 7, at: at(110))
    director.discovered([peerA, seedA], at: at(120))
    director.discovered([peerB], at: at(130))
    #expect(!director.tick(at: at(20_000)).contains { if case .fetchMembers = $0 { true } else { false } })
    director.discovered([seedA, seedB, peerA], at: at(20_001))
    _ = director.tick(at: at(20_001))
    #expect(director.fetchFailed("refused", at: at(20_002)) == [.fetchMembers([seedA, seedB])])
    #expect(
      words(director.fetchFailed("silent", at: at(20_003))).first?
        .hasSuffix("refused; nor of the configured peers: silent") == true)
    #expect(director.available == [a])
    // The next fetch starts with the known peers again. This time a discovered one answers.
    #expect(director.tick(at: at(21_003)).contains(.fetchMembers([peerA, peerB])))
    #expect(director.fetchFailed("refused", at: at(21_004)) == [.fetchMembers([seedA, seedB])])
    let effects = director.membersFetched(clients: [b], peers: [seedA, seedB], cluster: 8, at: at(21_005))
    #expect(effects.contains(.save([seedA, seedB])) && director.peers == [seedA, seedB])
    #expect(director.available == [b])
  }

  @Test func `after an endpoint fails the list is fetched at once, then at growing intervals`() {
    var director = director([a, b])
    guard let id = director.id(of: a) else {
      Issue.record("no endpoint")
      return
    }
    _ = director.failed(id, "refused", at: at(5_000))
    #expect(director.tick(at: at(5_000)).contains(.fetchMembers([peerA, peerB])))
    var now: Int64 = 5_010
    var pauses: [Int64] = []
    for _ in 0..<7 {
      _ = director.membersFetched(clients: [a, b], peers: [peerA, peerB], cluster: 7, at: at(now))
      let fetched = now
      while !director.tick(at: at(now)).contains(where: { if case .fetchMembers = $0 { true } else { false } })
      {
        now += 100
      }
      pauses.append((now - fetched) / 1_000)
    }
    #expect(pauses == [1, 2, 4, 8, 16, 30, 30])
  }

  @Test func `during constant failures the list is fetched once a second`() {
    var director = director([a])
    guard let id = director.id(of: a) else {
      Issue.record("no endpoint")
      return
    }
    var fetches = 0
    for now in stride(from: Int64(10_000), to: 20_000, by: 10) {
      _ = director.failed(id, "refused", at: at(now))
      for effect in director.tick(at: at(now)) {
        guard case .fetchMembers = effect else { continue }
        fetches += 1
        _ = director.fetchFailed("refused", at: at(now))
      }
    }
    #expect(fetches == 10)
  }

  @Test func `endpoints that stay keep their state, the others are removed`() {
    var director = director([a, b])
    guard let failed = director.id(of: a), let gone = director.id(of: b) else {
      Issue.record("no endpoint")
      return
    }
    _ = director.failed(failed, "refused", at: at(10))
    let effects = director.membersFetched(clients: [a, c], peers: [peerA, peerB], cluster: 7, at: at(20))
    #expect(effects == [.remove(gone)])
    #expect(director.available == [c])
  }

  @Test func `requests go to the endpoint with the fewest open ones, and equal endpoints take turns`() {
    var director = director()
    var seen: [EndpointURL: Int] = [:]
    for _ in 0..<30 { if let url = director.destination() { seen[url, default: 0] += 1 } }
    #expect(seen == [a: 10, b: 10, c: 10])
    guard let busy = director.id(of: a), let busier = director.id(of: b) else {
      Issue.record("no endpoint")
      return
    }
    director.requestStarted(busy)
    director.requestStarted(busier)
    director.requestStarted(busier)
    #expect((0..<9).allSatisfy { _ in director.destination() == c })
    director.requestFinished(busy)
    director.requestFinished(busier)
    director.requestFinished(busier)
    #expect(director.openRequests == 0)
  }

  @Test func `an endpoint that was tried is not tried again for the same request`() {
    var director = director([a, b])
    guard let first = director.id(of: a), let second = director.id(of: b) else {
      Issue.record("no endpoint")
      return
    }
    #expect(director.destination(without: [first]) == b)
    #expect(director.pick(without: [first, second]) == nil)
    _ = director.failed(first, "refused", at: at(1))
    _ = director.failed(second, "refused", at: at(1))
    #expect(director.pick(without: [first, second]) == nil)
  }

  @Test
  func `when all endpoints have failed they are tried all the same, and used again as soon as they answer`() {
    var director = director([a, b])
    guard let first = director.id(of: a), let second = director.id(of: b) else {
      Issue.record("no endpoint")
      return
    }
    _ = director.failed(first, "refused", at: at(1))
    #expect((0..<5).allSatisfy { _ in director.pick() == second })
    #expect(director.pick(without: [second]) == first && director.isFailed(first) && !director.isFailed(second))
    _ = director.failed(second, "refused", at: at(2))
    #expect(director.available == [] && director.pick(without: [first]) == second)
    #expect(
      words(director.recovered(first, at: at(3))) == ["marked endpoint \(a.text) available, it answers again"])
    #expect(director.recovered(first, at: at(4)) == [])
    #expect(director.available == [a] && director.probes(in: director.tick(at: at(4))).contains(a))
  }

  @Test func `a failed endpoint is not used until it answers, and is probed at growing intervals`() {
    var director = director([a], wait: 1_000)
    let firstProbe = director.tick(at: at(0))
    #expect(director.probes(in: firstProbe) == [a])
    guard let id = director.id(of: a) else {
      Issue.record("no endpoint")
      return
    }
    _ = director.probed(id, .healthy, "", at: at(1))
    #expect(
      words(director.failed(id, "refused", at: at(50))) == ["marked endpoint \(a.text) unavailable: refused"])
    #expect(director.failed(id, "refused", at: at(51)) == [])
    #expect(director.available == [])
    var pauses: [Int64] = []
    var (now, last) = (at(50), at(50))
    while pauses.count < 6, let due = director.nextDeadline {
      now = due
      // Fetches of the list are due as well.
      if director.probes(in: director.tick(at: now)) != [a] { continue }
      pauses.append((now - last).nanoseconds / 1_000_000)
      last = now
      #expect(director.probed(id, .unreachable, "refused", at: now) == [])
    }
    #expect(pauses == [100, 200, 400, 800, 1_000, 1_000])
    #expect(words(director.probed(id, .healthy, "", at: now)).count == 1)
    #expect(director.available == [a])
  }

  @Test func `a failure wait shorter than the first pause holds`() {
    var director = director([a], wait: 20)
    _ = director.tick(at: at(0))
    guard let id = director.id(of: a) else {
      Issue.record("no endpoint")
      return
    }
    _ = director.probed(id, .unreachable, "refused", at: at(0))
    #expect(director.nextDeadline == at(20))
  }

  @Test func `an unhealthy endpoint is used only when no healthy one is left`() {
    var director = director([a, b])
    _ = director.tick(at: at(0))
    guard let sick = director.id(of: a), let well = director.id(of: b) else {
      Issue.record("no endpoint")
      return
    }
    #expect(words(director.probed(sick, .unhealthy, "no leader", at: at(1))).count == 1)
    #expect(director.probed(sick, .unhealthy, "no leader", at: at(2)) == [])
    for _ in 0..<5 { director.requestStarted(well) }
    #expect((0..<6).allSatisfy { _ in director.destination() == b })
    #expect(director.available.count == 2)
    #expect(director.healthyCount == 1)
    _ = director.failed(well, "refused", at: at(3))
    #expect(director.destination() == a)
    // Probed again soon, not only every ten seconds.
    #expect(director.probes(in: director.tick(at: at(1_002))).contains(a))
    #expect(words(director.probed(sick, .healthy, "", at: at(1_003))).count == 1)
  }

  @Test func `a probe without a reply is a failure like any other`() {
    var director = director([a])
    _ = director.tick(at: at(0))
    guard let id = director.id(of: a) else {
      Issue.record("no endpoint")
      return
    }
    let effects = director.probed(id, .unreachable, "no answer", at: at(2_000))
    #expect(words(effects).count == 1)
    // Requests on its connections would wait for nothing.
    #expect(effects.last == .disconnect(id))
    #expect(director.available == [])
    #expect(director.probes(in: director.tick(at: at(2_099))) == [])
    #expect(director.probes(in: director.tick(at: at(2_100))) == [a])
  }

  @Test func `an endpoint with a late reply is probed at once, but not over and over`() {
    var director = director([a])
    _ = director.tick(at: at(0))
    guard let id = director.id(of: a) else {
      Issue.record("no endpoint")
      return
    }
    // A probe is under way already.
    director.probeSoon(id, at: at(5))
    #expect(director.nextDeadline == at(30_000))
    _ = director.probed(id, .healthy, "", at: at(10))
    director.probeSoon(id, at: at(500))
    #expect(director.nextDeadline == at(1_000))
    #expect(director.probes(in: director.tick(at: at(1_000))) == [a])
    _ = director.probed(id, .healthy, "", at: at(1_010))
    director.probeSoon(id, at: at(2_500))
    #expect(director.probes(in: director.tick(at: at(2_500))) == [a])
  }

  @Test func `one probe of an endpoint at a time`() {
    var director = director([a])
    #expect(director.probes(in: director.tick(at: at(0))) == [a])
    #expect(director.probes(in: director.tick(at: at(20_000))) == [])
    guard let id = director.id(of: a) else {
      Issue.record("no endpoint")
      return
    }
    // A failure meanwhile does not start a second one either.
    _ = director.failed(id, "refused", at: at(20_001))
    #expect(director.probes(in: director.tick(at: at(25_000))) == [])
    _ = director.probed(id, .healthy, "", at: at(25_001))
    #expect(director.available == [a])
  }

  @Test func `another cluster at the same addresses is followed, and logged`() {
    var director = director([a])
    let effects = director.membersFetched(clients: [b], peers: [peerB], cluster: 8, at: at(1))
    #expect(words(effects).contains { $0.contains("now belong to cluster 8, and to 7 before") })
    #expect(director.available == [b])
  }

  @Test func `with nearest first, requests go to near endpoints, and to far ones when those have failed`() {
    var rules = Director.Rules(failureWait: .seconds(5), refreshInterval: .seconds(30))
    rules.preference = EndpointPreference(prefersNearest: true)
    var director = Director(rules, peers: [peerA])
    _ = director.replace(by: [a, b], at: at(0))
    guard let far = director.id(of: a), let near = director.id(of: b) else {
      Issue.record("no endpoint")
      return
    }
    director.measured(far, .milliseconds(30))
    director.measured(near, .milliseconds(1))
    for _ in 0..<5 {
      #expect(director.pick() == near)
      director.requestStarted(near)
    }
    _ = director.failed(near, "refused", at: at(1))
    #expect(director.pick() == far)
  }

  /// Two endpoints of a proxy that stays connected, before their first probes.
  private func standing() -> Director {
    var rules = Director.Rules(failureWait: .seconds(2), refreshInterval: .seconds(30))
    rules.staysConnected = true
    var director = Director(rules, peers: [])
    _ = director.replace(by: [a, b], at: at(0))
    _ = director.tick(at: at(0))
    return director
  }

  @Test func `an endpoint is connected from a probe's reply to its loss, and an outage is reported once`()
    throws
  {
    var director = standing()
    let id = try #require(director.endpoint(at: a))
    #expect(director.pick(amongConnected: true) == nil)
    #expect(director.probed(id, .healthy, "", at: at(1)) == [.connected(id)])
    #expect(director.pick(amongConnected: true) == id)
    #expect(director.lostConnection(id, "EOF", at: at(2)) == [.notConnected(id, reason: "EOF")])
    #expect(director.pick(amongConnected: true) == nil && director.probes(in: director.tick(at: at(2))) == [a])
    // No `disconnect`: a member that stops refuses connections, and still finishes its calls.
    #expect(director.probed(id, .unreachable, "refused", at: at(3)).count == 1)
  }

  @Test func `calls end at a member after two seconds without a leader, counted from when another one serves`()
    throws
  {
    var director = standing()
    let (stuck, other) = (try #require(director.endpoint(at: a)), try #require(director.endpoint(at: b)))
    func ends(_ milliseconds: Int64) -> Bool {
      director.probed(stuck, .leaderless, "", at: at(milliseconds)).contains(.endCalls(stuck, reason: ""))
    }
    #expect(!ends(0) && !ends(5_000))
    _ = director.probed(other, .healthy, "", at: at(5_100))
    #expect(!ends(6_900) && ends(7_000))
  }
}
