import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdMemoryNetwork
import Testing

@testable import EtcdTransport

@Suite struct CrowdTests {
  /// Needs a millisecond for each listing.
  private final class Slow: ExchangeHandler {
    var listings = 0

    func requestBegan(_ exchange: Exchange) {}
    func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {}
    func requestEnded(_ exchange: Exchange) {
      if exchange.path == "/list" {
        listings += 1
        spin(.milliseconds(1))
      }
      exchange.respond(200, body: [1])
    }
    func requestCancelled(_ exchange: Exchange) {}
    func exchangeDrained(_ exchange: Exchange) {}
  }

  @Test func `a crowd is served over many turns, and another kind of request passes it`() throws {
    let handler = Slow()
    let setting = try MemoryServer(handler)
    let dialer = setting.dialer
    var answered: [String] = []
    func fetch(_ path: String) -> PeerFetch {
      PeerFetch(dialer, setting.url, Request("GET", path, authority: setting.url.authority)) {
        if case .success = $0 { answered.append(path) }
      }
    }
    var fetches = (0..<200).map { _ in fetch("/list") }
    var mostInOneTurn = 0
    for _ in 0..<10_000 where answered.count < 201 {
      let before = handler.listings
      setting.loop.turn(waits: false)
      mostInOneTurn = max(mostInOneTurn, handler.listings - before)
      if handler.listings >= 20, fetches.count == 200 { fetches.append(fetch("/health")) }
    }
    #expect(answered.count == 201)
    #expect(mostInOneTurn <= 6)
    #expect(answered.firstIndex(of: "/health") ?? .max < 150)
  }

  @Test func `lanes keep their order, and get equal time whatever their work costs`() {
    var backlog = Backlog<Int>()
    for number in 0..<100 { backlog.add(number, .push) }
    for number in 100..<200 { backlog.add(number, .end) }
    var time = Instant(nanoseconds: 0)
    var order: [Int] = []
    while let number = backlog.take(at: time) {
      order.append(number)
      time = time + (number < 100 ? .milliseconds(1) : .microseconds(10))
    }
    #expect(order.filter { $0 < 100 } == Array(0..<100) && order.filter { $0 >= 100 } == Array(100..<200))
    #expect(order.firstIndex(of: 199) ?? .max < 110)
  }
}

/// A slow machine only makes a turn end after fewer such steps.
private func spin(_ span: TimeSpan) {
  let end = EventLoop.clock + span
  while EventLoop.clock < end {}
}
