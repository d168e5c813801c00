import EtcdBase
import EtcdProxyHistory
import Testing

@Suite struct HistoryChoiceTests {
  private static func identity(
    cluster: UInt64 = 7, system: UInt64 = 1, timeline: UInt64, parent: UInt64? = nil, began: Int64 = 0
  ) -> ClusterIdentity {
    let ancestors = parent.map { [History.Ancestor(timeline: RandomID($0), revision: 5)] } ?? []
    let history = History(
      system: RandomID(system), timeline: RandomID(timeline), origin: parent == nil ? .bootstrapped : .restored,
      ancestors: ancestors, beganSeconds: began)
    return ClusterIdentity(cluster: cluster, history: history)
  }

  private let own = identity(timeline: 1)
  private let restored = identity(timeline: 2, parent: 1, began: 10)
  /// Bootstrapped again with the same flags, so it has the same cluster ID.
  private let stranger = identity(system: 9, timeline: 9)

  /// A choice among three endpoints.
  private struct Proxy {
    var choice: HistoryChoice<Int>
    var now = Instant(nanoseconds: 0)
    var followed: ClusterIdentity? { choice.followed }

    init(remembering identity: ClusterIdentity?) {
      choice = HistoryChoice(remembered: identity)
      choice.replace(.endpoints, by: 0..<3)
    }

    /// Nil stands for an endpoint that is down.
    mutating func see(_ identities: ClusterIdentity?...) {
      for (site, identity) in identities.enumerated() {
        if let identity { choice.report(identity, at: site) } else { choice.report(answers: false, at: site) }
      }
      wait(.zero)
    }

    mutating func wait(_ span: TimeSpan) {
      now = now + span
      while choice.decide(at: now) != nil {}
    }
  }

  @Test func `a recorded successor wins against a member of the replaced timeline, whatever the clocks say`() {
    var successor = Self.identity(cluster: 8, timeline: 3, parent: 1, began: 5)
    successor.history?.replaced = [History.Ancestor(timeline: RandomID(2), revision: 9)]
    for remembered in [restored, nil] {
      var proxy = Proxy(remembering: remembered)
      proxy.see(successor, restored, restored)
      #expect(proxy.followed == successor)
      proxy.see(nil, nil, restored)
      proxy.wait(.seconds(100_000))
      #expect(proxy.followed == successor)
    }
  }

  @Test func `a successor at an address that is only remembered is not followed`() {
    var successor = restored
    successor.history?.replaced = [History.Ancestor(timeline: RandomID(1), revision: 9)]
    var proxy = Proxy(remembering: own)
    proxy.choice.configured = [2]
    proxy.see(successor, successor, own)
    proxy.wait(.seconds(100_000))
    #expect(proxy.followed == own)
  }

  @Test func `one member keeps the proxy with its history against any majority`() {
    for other in [stranger, restored] {
      var proxy = Proxy(remembering: own)
      proxy.see(other, other, own)
      proxy.wait(.seconds(100_000))
      #expect(proxy.followed == own && proxy.choice.problem == nil && proxy.choice.refusedCount == 2)
      #expect(proxy.choice.verdict(on: other) != .admit && proxy.choice.verdict(on: own) == .admit)
    }
  }

  @Test func `a later timeline is followed at once, and its parent does not take over again`() {
    var proxy = Proxy(remembering: own)
    proxy.see(restored, nil, nil)
    #expect(proxy.followed == restored && !proxy.choice.isProvisional)
    proxy.see(restored, own, own)
    #expect(proxy.followed == restored)
    proxy.see(nil, own, nil)
    #expect(proxy.followed == restored)
  }

  @Test func `a second restore from the same snapshot is followed at once`() {
    var proxy = Proxy(remembering: restored)
    let second = Self.identity(timeline: 3, parent: 1, began: 20)
    proxy.see(second, nil, nil)
    #expect(proxy.followed == second)
  }

  @Test func `a witness that was left running does not keep the proxy from a restored cluster`() {
    var proxy = Proxy(remembering: own)
    proxy.choice.report(isVoter: false, at: 2)
    proxy.see(restored, restored, own)
    #expect(proxy.followed == restored)
  }

  @Test(arguments: [
    (1, Limits.ProxyHistory.waitForMinority), (2, Limits.ProxyHistory.waitForMajority),
    (3, Limits.ProxyHistory.waitForAll),
  ])
  func `an unrelated cluster is followed after a wait that depends on its share`(count: Int, wait: TimeSpan) {
    var proxy = Proxy(remembering: own)
    proxy.see(stranger, count > 1 ? stranger : nil, count > 2 ? stranger : nil)
    #expect(proxy.choice.deadline == proxy.now + wait)
    proxy.wait(wait - .milliseconds(1))
    #expect(proxy.followed == own && proxy.choice.problem?.contains(stranger.name) == true)
    proxy.wait(.milliseconds(1))
    #expect(proxy.followed == stranger && proxy.choice.isProvisional == (count == 1))
  }

  @Test func `a reinstalled machine does not capture the proxy during an outage`() {
    var proxy = Proxy(remembering: own)
    proxy.see(stranger, nil, nil)
    proxy.wait(Limits.ProxyHistory.waitForMinority)
    // The stranger's member list names only itself.
    proxy.choice.replace(.endpoints, by: [0])
    proxy.wait(.seconds(60))
    #expect(proxy.choice.isProvisional && proxy.choice.earlierSites(in: .endpoints) == [0, 1, 2])
    proxy.see(stranger, own, nil)
    #expect(proxy.followed == stranger)
    proxy.see(stranger, own, own)
    proxy.wait(.seconds(60))
    #expect(proxy.followed == own && !proxy.choice.isProvisional)
  }

  @Test func `remembered addresses lead to a later timeline of the same cluster, and to no other cluster`() {
    let clone = Self.identity(cluster: 8, timeline: 3, parent: 1, began: 10)
    for other in [stranger, clone, restored] {
      var proxy = Proxy(remembering: own)
      proxy.choice.configured = [3]
      proxy.see(other, other, other, nil)
      proxy.wait(.seconds(100_000))
      #expect(proxy.followed == (other == restored ? restored : own))
      #expect(other == restored || proxy.choice.problem?.contains("does not name") == true)
    }
  }

  @Test func `a name must still lead to a cluster for the proxy to move there`() {
    var proxy = Proxy(remembering: own)
    proxy.choice.vouchedFor = []
    proxy.see(stranger, stranger, stranger)
    proxy.wait(.seconds(100_000))
    #expect(proxy.followed == own)
    proxy.choice.vouchedFor = [stranger]
    proxy.wait(.zero)
    proxy.wait(Limits.ProxyHistory.waitForAll)
    #expect(proxy.followed == stranger)
  }

  @Test func `the proxy returns from a provisional choice to members that it only remembers`() {
    var proxy = Proxy(remembering: own)
    proxy.choice.configured = [0]
    proxy.see(stranger, nil, nil)
    proxy.wait(Limits.ProxyHistory.waitForMinority)
    #expect(proxy.followed == stranger)
    proxy.see(stranger, own, own)
    #expect(proxy.followed == own)
  }

  @Test func `a reload that adds an endpoint during an outage keeps the history`() {
    var proxy = Proxy(remembering: own)
    proxy.choice.reconfigure([0, 1, 2, 3])
    proxy.see(nil, nil, nil, nil)
    #expect(proxy.followed == own)
  }

  @Test func `a smaller cluster that stays alone becomes final`() {
    var proxy = Proxy(remembering: own)
    proxy.see(stranger, nil, nil)
    proxy.wait(Limits.ProxyHistory.waitForMinority)
    proxy.wait(Limits.ProxyHistory.provisionalTime)
    proxy.see(stranger, own, own)
    #expect(proxy.followed == stranger && !proxy.choice.isProvisional)
  }

  @Test func `without a history the first answer does not decide`() {
    var proxy = Proxy(remembering: nil)
    proxy.see(stranger)
    #expect(proxy.choice.verdict(on: stranger) == .wait)
    proxy.see(stranger, own, own)
    #expect(proxy.followed == own)
  }

  @Test func `without a history a tie is refused until the third endpoint answers`() {
    var proxy = Proxy(remembering: nil)
    proxy.see(stranger, own, nil)
    proxy.wait(.seconds(100))
    #expect(proxy.followed == nil && proxy.choice.deadline == nil)
    #expect(proxy.choice.verdict(on: own) == .refuse(proxy.choice.problem ?? "no problem"))
    proxy.see(stranger, own, own)
    #expect(proxy.followed == own && proxy.choice.problem == nil)
  }

  @Test func `members without a history are told apart by their cluster ID`() {
    let go = ClusterIdentity(cluster: 7)
    var proxy = Proxy(remembering: go)
    proxy.see(ClusterIdentity(cluster: 8), go, own)
    #expect(proxy.followed == own && proxy.choice.verdict(on: go) == .admit && proxy.choice.refusedCount == 1)
    // The Go member may belong to either history, so it does not hold the proxy back.
    proxy.see(restored, go, restored)
    #expect(proxy.followed == restored)
  }
}
