import EtcdBase
import Testing

@testable import EtcdEvent

@Suite struct ClientNameCacheTests {
  /// A cache whose look-ups the test completes.
  private final class Lookups {
    let loop = EventLoop()
    var started: [(lookup: ClientNameCache.Lookup, finish: ([String]) -> Void)] = []
    private(set) var cache: ClientNameCache!

    init() { cache = ClientNameCache(loop) { [unowned self] lookup, done in started.append((lookup, done)) } }

    /// Checks whether a name has an address. The returned closure gives the result once it is there.
    func check(_ name: String, _ host: String) -> () -> Bool? {
      var verdict: Bool?
      cache.name(name, resolvesTo: host) { verdict = $0 }
      return { [self] in
        loop.turn(waits: false)
        return verdict
      }
    }
  }

  @Test func `simultaneous checks of one name share a look-up`() {
    let lookups = Lookups()
    let verdicts = (0..<50).map { lookups.check("node", $0 == 7 ? "10.0.0.9" : "10.0.0.1") }
    #expect(lookups.started.count == 1)
    #expect(verdicts[0]() == nil)
    lookups.started[0].finish(["10.0.0.1", "10.0.0.2"])
    #expect(verdicts.enumerated().allSatisfy { $0.element() == ($0.offset != 7) })
  }

  @Test func `results are cached, good or bad`() {
    let lookups = Lookups()
    let first = lookups.check("node", "10.0.0.1")
    lookups.started[0].finish(["10.0.0.1"])
    #expect(first() == true)
    let nobody = lookups.check("nobody", "10.0.0.1")
    lookups.started[1].finish([])
    #expect(nobody() == false)
    for _ in 0..<100 {
      #expect(lookups.check("node", "10.0.0.1")() == true)
      #expect(lookups.check("node", "10.0.0.3")() == false)
      #expect(lookups.check("nobody", "10.0.0.1")() == false)
    }
    #expect(lookups.started.count == 2)
  }

  @Test func `names of an address serve for all its ports`() {
    let lookups = Lookups()
    var verdicts: [Bool] = []
    for port in 1...3 as ClosedRange<UInt16> {
      lookups.cache.names(of: .ip([10, 0, 0, 1], port: port), satisfy: { $0 == ["node."] }) {
        verdicts.append($0)
      }
    }
    #expect(lookups.started.count == 1)
    lookups.started[0].finish(["node."])
    #expect(verdicts == [true, true, true])
  }

  @Test func `the cache does not grow beyond its bound`() {
    let lookups = Lookups()
    for number in 0...Limits.Resolver.cachedNames {
      _ = lookups.check("node\(number)", "10.0.0.1")
      lookups.started[number].finish(["10.0.0.1"])
      lookups.loop.turn(waits: false)  // time goes on
    }
    let asked = lookups.started.count
    #expect(lookups.check("node\(Limits.Resolver.cachedNames)", "10.0.0.1")() == true)
    #expect(lookups.started.count == asked)
    _ = lookups.check("node0", "10.0.0.1")
    #expect(lookups.started.count == asked + 1, "the oldest had to go")
  }
}
