import EtcdBase
import EtcdDiagnosis
import Testing

@testable import EtcdConfig
@testable import EtcdPeers

@Suite struct OutageNoticeTests {
  private let start = Instant(nanoseconds: 1_000_000_000_000)

  /// The seconds at which a line came, while `hasLeader` changed as given.
  private func lines(
    _ outage: inout QuorumOutage, _ seconds: ClosedRange<Int64>, hasLeader: Bool, _ links: [QuorumOutage.Link]
  )
    -> [(second: Int64, notice: QuorumOutage.Notice)]
  {
    seconds.compactMap { second in
      let notice = outage.step(hasLeader: hasLeader, now: start + .seconds(second)) {
        zip(["m1", "m2", "m3"], links).map { .init(name: $0, link: $1) }
      }
      return notice.map { (second, $0) }
    }
  }

  @Test func `a lost quorum is named once, then its age at growing distances, then its end`() {
    var outage = QuorumOutage(electionTimeout: .seconds(1))
    let gone: [QuorumOutage.Link] = [.connected, .lost(at: 1_766_435_465_123_000_000), .notReached]
    let found = lines(&outage, 0...7_300, hasLeader: false, gone)
    #expect(found.map(\.second) == [3, 60, 120, 300, 600, 1_200, 1_800, 3_600, 7_200])
    #expect(
      found[0].notice.text
        == "the quorum is lost: this member reaches 1 of 3 voting members, itself included, and 2 are needed. Missing: "
        + "m2 (since 2025-12-22T20:31:05Z), m3 (not reached since this member has started). Writes wait until enough are back"
    )
    #expect(
      found[0].notice.level == .error && found[1].notice.text == "no leader for a minute; missing: m2, m3")
    #expect(found[3].notice.text == "no leader for 5 minutes; missing: m2, m3")
    let end = lines(&outage, 7_301...7_400, hasLeader: true, gone)
    #expect(end.map(\.notice.text) == ["there is a leader again, after 2h1m41s without one"])
    #expect(lines(&outage, 7_401...7_410, hasLeader: false, gone).count == 1, "the next outage is named again")
  }

  @Test func `links that time out after the first line are named at once`() {
    var outage: QuorumOutage = QuorumOutage(electionTimeout: .seconds(1))
    #expect(lines(&outage, 0...4, hasLeader: false, [.connected, .connected, .connected]).count == 1)
    let found: [(second: Int64, notice: QuorumOutage.Notice)] = lines(
      &outage, 5...59, hasLeader: false, [.connected, .lost(at: 0), .lost(at: 0)])
    #expect(found.map(\.second) == [5])
    #expect(found.first?.notice.text.hasPrefix("the quorum is lost") == true)
  }

  @Test func `an election is no outage`() {
    var outage = QuorumOutage(electionTimeout: .seconds(1))
    #expect(lines(&outage, 0...2, hasLeader: false, [.connected, .connected, .notReached]).isEmpty)
    #expect(lines(&outage, 3...9, hasLeader: true, []).isEmpty)
  }

  @Test func `members that are connected and elect nobody are not called missing`() throws {
    var outage = QuorumOutage(electionTimeout: .seconds(1))
    let found = lines(&outage, 0...60, hasLeader: false, [.connected, .connected, .connected]).map(
      \.notice.text)
    #expect(
      try #require(found.first).hasPrefix(
        "no leader for 3 seconds, although 3 of 3 voting members are connected"))
    #expect(found.last == "no leader for a minute, although all voting members are connected")
  }

  @Test func `a member without data names the command that replaces it, and those who can be asked`() {
    let urls = ["http://10.0.0.1:2379", "http://10.0.0.3:2379"]
    var settings = Settings()
    settings.name = "m2"
    var joined = settings
    joined.join.text = "etcd.test"
    #expect(
      repairAdvice(settings, isAlone: false, clientURLs: urls).contains(
        "`etcdctl --endpoints=http://10.0.0.1:2379,http://10.0.0.3:2379 member replace m2`"))
    #expect(!repairAdvice(settings, isAlone: false, clientURLs: []).contains("member replace"))
    #expect(!repairAdvice(joined, isAlone: false, clientURLs: urls).contains("replace"))
    #expect(!repairAdvice(settings, isAlone: true, clientURLs: []).contains("replace"))
  }
}
