import EtcdBase
import Testing

@testable import EtcdInternalClient

@Suite struct EndpointTests {
  @Test func `an endpoint is read with and without a scheme`() {
    let plain = ClientEndpoint("127.0.0.1:2379")
    #expect(plain.scheme == nil && plain.host == "127.0.0.1" && plain.port == 2379)
    let secure = ClientEndpoint("https://[::1]:2379/ignored")
    #expect(secure.scheme == .https && secure.authority == "[::1]:2379" && secure.host == "::1")
    let socket = ClientEndpoint("unix:///run/etcd.sock")
    #expect(socket.isUnixSocket && socket.authority == "/run/etcd.sock")
    #expect(ClientEndpoint("unix:/run/etcd.sock").authority == "/run/etcd.sock")
    let secureSocket = ClientEndpoint("unixs:etcd:1")
    #expect(secureSocket.scheme == .unixs && secureSocket.authority == "etcd:1")
    #expect(ClientEndpoint("ftp://host:1").authority.isEmpty)
    #expect(ClientEndpoint("nowhere").port == nil)
  }

  @Test func `calls go round the endpoints that are ready`() {
    var ring = EndpointRing(count: 3)
    #expect(ring.next() == nil)
    #expect(ring.takeDue(at: Instant(nanoseconds: 0)) == [0, 1, 2])
    ring.connected(0)
    ring.connected(2)
    #expect([ring.next(), ring.next(), ring.next()] == [0, 2, 0])
    ring.disconnected(0)
    #expect([ring.next(), ring.next()] == [2, 2])
    #expect(ring.takeDue(at: Instant(nanoseconds: 0)) == [0])
  }

  @Test func `an endpoint that failed is tried again after a wait that grows`() {
    var ring = EndpointRing(count: 1)
    var random = SeededRandom(seed: 7)
    var now = Instant(nanoseconds: 0)
    var waits: [Double] = []
    for _ in 0..<14 {
      #expect(ring.takeDue(at: now) == [0])
      ring.failed(0, at: now, &random)
      #expect(ring.hasFailed)
      #expect(ring.takeDue(at: now).isEmpty)
      guard let next = ring.nextDeadline else { return #expect(Bool(false), "no deadline") }
      waits.append((next - now).seconds)
      now = next
    }
    #expect(waits[0] >= 0.8 && waits[0] <= 1.2)
    #expect(waits[3] > 2 * waits[0])
    #expect(waits[13] >= 96 && waits[13] <= 144)
    _ = ring.takeDue(at: now)
    ring.connected(0)
    ring.disconnected(0)
    _ = ring.takeDue(at: now)
    ring.failed(0, at: now, &random)
    #expect((ring.nextDeadline ?? now) - now < .seconds(2))
  }
}
