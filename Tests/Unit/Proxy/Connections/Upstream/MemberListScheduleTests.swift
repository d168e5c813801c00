import EtcdBase
import Testing

@testable import EtcdUpstream

@Suite struct MemberListScheduleTests {
  private let peers = ["1", "2", "3"].map { EndpointURL(scheme: .http, host: "10.0.0." + $0, port: "2380") }
  private var schedule = MemberListSchedule(peers: [], interval: .seconds(30))

  init() { schedule.succeeded(peers: [peers[0], peers[1]], at: at(0)) }

  @Test mutating func `after an endpoint fails the list is read at once, then at growing intervals`() throws {
    schedule.readSoon(at: at(5_000))
    #expect(schedule.due == at(5_000))
    for seconds: Int64 in [1, 2, 4, 8, 16, 30, 30] {
      let now = try #require(schedule.due)
      schedule.succeeded(peers: peers, at: now)
      #expect(schedule.due == now + .seconds(seconds))
    }
  }

  @Test mutating func `a member without a client URL makes the list be read at growing intervals`() throws {
    for seconds: Int64 in [1, 2, 4, 8, 16, 30, 30] {
      let now = try #require(schedule.due)
      schedule.succeeded(peers: peers, unpublished: 1, at: now)
      #expect(schedule.due == now + .seconds(seconds))
    }
  }

  @Test mutating func `during constant failures the list is read once a second, and once at a time`() {
    schedule.failed(at: at(10_000))
    schedule.readSoon(at: at(10_010))
    #expect(schedule.due == at(11_000) && schedule.peers.count == 2)
    schedule.began()
    schedule.readSoon(at: at(12_000))
    #expect(schedule.due == nil)
  }

  @Test mutating func `only a peer that is new in DNS causes a read`() {
    schedule.replaceFallback(by: [peers[1]], at: at(100))
    #expect(schedule.due == at(30_000))
    schedule.replaceFallback(by: peers, at: at(200))
    #expect(schedule.due == at(200))
    schedule.succeeded(peers: [peers[0]], at: at(300))
    schedule.replaceFallback(by: peers, at: at(400))
    #expect(schedule.due == at(30_300))
  }
}
