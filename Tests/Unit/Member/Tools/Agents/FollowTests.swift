import EtcdBase
import EtcdWire
import Testing

@testable import EtcdAgents

struct FollowTests {
  private let second: Int64 = 1_000_000_000

  private func entry(_ key: String, _ value: String, lease: Int64 = 1) -> KeyValue {
    KeyValue(key: key.bytes, value: value.bytes, lease: lease)
  }

  private func header(_ revision: Int64, stale: UInt64 = 0, cluster: UInt64 = 1) -> ResponseHeader {
    var header = ResponseHeader()
    header.clusterID = cluster
    header.revision = revision
    header.staleSeconds = stale
    return header
  }

  private func list(leased: Int, plain: Int = 0) -> ListSummary {
    ListSummary(count: leased + plain, leased: Set(0..<UInt32(leased)), checksum: 0)
  }

  private func state(_ revision: Int64, at now: Int64, after previous: FollowedState? = nil) -> FollowedState {
    var state = FollowedState(range: 0, header(revision), list(leased: 2), after: previous, now: now)
    state.fileTime = now * second
    return state
  }

  @Test func `a line replaces only the two placeholders, in one pass`() {
    let template = LineTemplate("{{key}} {value} {other} {value".bytes)
    #expect(
      template.lines(for: [entry("{value}", "{key}"), entry("b", "2")])
        == "{{value}} {key} {other} {value\n{b} 2 {other} {value\n".bytes)
  }

  @Test(arguments: ["a:80; server b:80", "a\n", "a b", "$a", "a#", "{key}", "é", "a\0", "\"", "\\", ""])
  func `an entry that could change the meaning of its line is left out`(text: String) {
    #expect(LineTemplate("{value}".bytes).objection(to: entry("k", text)) != nil)
    #expect((LineTemplate("{key}".bytes).objection(to: entry("k" + text, "")) != nil) == !text.isEmpty)
  }

  @Test func `addresses of every kind are listed`() {
    for value in ["[::1]:80", "unix:/run/a_b.sock", "user@Host-1.example:8080"] {
      #expect(LineTemplate("{value}".bytes).objection(to: entry("/s/1", value)) == nil)
    }
  }

  @Test func `a stale answer needs the file's revision, and a current one does not`() {
    func allows(_ header: ResponseHeader) -> Bool {
      FollowedState.allows(header, after: state(50, at: 1000), fileTime: 1000 * second, now: 1002)
    }
    #expect(allows(header(3)) && allows(header(3, cluster: 2)))
    #expect(allows(header(50, stale: 4)) && allows(header(51, stale: 4)))
    #expect(!allows(header(49, stale: 1)))
    #expect(!allows(header(51, stale: 1, cluster: 2)))
    #expect(!allows(header(51, stale: 60)) && !allows(header(51, stale: .max)))
  }

  @Test func `a mirror that was cut off before a restore is older despite its revision`() {
    let restored: FollowedState = state(6, at: 1002, after: state(5, at: 1001, after: state(50, at: 1000)))
    #expect(!FollowedState.allows(header(50, stale: 3), after: restored, fileTime: 1002 * second, now: 1003))
    #expect(FollowedState.allows(header(7, stale: 3), after: restored, fileTime: 1002 * second, now: 1010))
  }

  @Test func `a file of unknown origin is protected by its time`() {
    for known in [nil, state(5, at: 900)] {
      #expect(!FollowedState.allows(header(9, stale: 11), after: known, fileTime: 1000 * second, now: 1010))
      #expect(FollowedState.allows(header(9, stale: 5), after: known, fileTime: 1000 * second, now: 1010))
    }
  }

  @Test func `the state survives its file`() {
    #expect(FollowedState(state(5, at: 900).json) == state(5, at: 900))
    #expect(FollowedState(.null) == nil)
  }

  private func holds(
    _ hold: inout ListHold, _ list: ListSummary, _ header: ResponseHeader, at seconds: Int64 = 0,
    isInHistory: Bool = true
  ) -> Bool {
    let now: Instant = Instant(nanoseconds: seconds * second)
    return hold.holds(list, header, after: state(50, at: 0), now: now) { _ in isInHistory }
  }

  @Test func `a lost list is held until it is complete or its time is over`() {
    var hold = ListHold()
    #expect(holds(&hold, list(leased: 0), header(1)))
    #expect(holds(&hold, list(leased: 1), header(60), at: 19))
    #expect(!holds(&hold, list(leased: 2), header(61), at: 19))
    #expect(!holds(&hold, list(leased: 1), header(60), at: 20))
    hold.noteOutage()
    #expect(holds(&hold, list(leased: 1), header(60), at: 100))
  }

  @Test func `a new cluster is found by its history, and an ordinary deletion is not held`() {
    var hold = ListHold()
    #expect(!holds(&hold, list(leased: 0), header(60)))
    hold.sawDeletion = true
    #expect(!holds(&hold, list(leased: 0), header(60), isInHistory: false))
    #expect(holds(&hold, list(leased: 0), header(60), isInHistory: false))
  }

  @Test func `an outage holds a list only if the cluster has lost it`() {
    var hold = ListHold()
    hold.noteOutage()
    #expect(!holds(&hold, list(leased: 0), header(60)))
    hold.noteOutage()
    #expect(holds(&hold, list(leased: 0), header(60), isInHistory: false))
  }

  @Test func `a new service does not stand in for a missing one`() {
    let earlier = ListSummary([entry("a", "1"), entry("b", "2")])
    #expect(ListSummary([entry("a", "1"), entry("c", "3")]).lacksServices(of: earlier))
    #expect(
      !ListSummary([entry("a", "4", lease: 2), entry("b", "2"), entry("c", "3")]).lacksServices(of: earlier))
  }

  @Test func `a line needs a placeholder`() {
    #expect(!LineTemplate("server {Value} {{ key }};".bytes).hasPlaceholder)
    #expect(LineTemplate("{key}".bytes).hasPlaceholder && LineTemplate("{value}".bytes).hasPlaceholder)
  }

  @Test func `keys without a lease are not waited for`() {
    #expect(!list(leased: 0, plain: 1).lacksServices(of: list(leased: 0, plain: 2)))
    #expect(list(leased: 0).lacksServices(of: list(leased: 0, plain: 2)))
  }
}
