import EtcdBase
import EtcdPlatform
import Synchronization
import Testing

@testable import EtcdEvent

@Suite struct ResolverTests {
  private let loop: EventLoop = EventLoop()
  private let silence: Resolver.Addresses = .failure(.init(name: "a", reason: "timeout", isTemporary: true))
  private let absence: Resolver.Addresses = .failure(.init(name: "a", reason: "no such host"))

  private static func found(port: UInt16 = 0) -> Resolver.Addresses {
    .success([.ip([127, 0, 0, 9], port: port)])
  }
  private func at(_ seconds: Int) -> Instant { Instant(nanoseconds: 0) + .seconds(Int64(seconds)) }

  @Test func `resolvers share one look-up for all ports, and a name that hangs delays no other`() {
    let (asked, gate) = (Mailbox<String>(), Mailbox<Int>())
    let service = NameService { name, _ in
      asked.post(name)
      if name == "slow" { _ = gate.waitForAll() }
      return Self.found()
    }
    let resolvers = [Resolver(loop, service), Resolver(loop, service)]
    var answers: [UInt16: Resolver.Addresses] = [:]
    resolvers[0].addresses(of: "slow", port: 1) { answers[1] = $0 }
    resolvers[1].addresses(of: "slow", port: 2) { answers[2] = $0 }
    resolvers[0].addresses(of: "quick", port: 3) { answers[3] = $0 }
    run(loop) { !answers.isEmpty }
    #expect(answers == [3: Self.found(port: 3)])
    gate.close()
    run(loop) { answers.count == 3 }
    #expect(answers.allSatisfy { $1 == Self.found(port: $0) } && asked.takeAll().sorted() == ["quick", "slow"])
    extendLifetime(resolvers)
  }

  @Test func `every caller gets the last addresses of the process while one look-up hangs`() {
    let gate = Mailbox<Int>()
    defer { gate.close() }
    let service = NameService { [silence] _, _ in
      _ = gate.waitForAll()
      return silence
    }
    let resolver = Resolver(loop, service)
    for _ in 0..<2 {
      _ = service.hosts.cache.withLock { $0.store(Self.found(), for: "a", at: loop.now - .seconds(60)) }
      var answer: Resolver.Addresses?
      resolver.addresses(of: "a", port: 7) { answer = $0 }
      run(loop) { answer != nil }
      #expect(answer == Self.found(port: 7))
    }
  }

  @Test func `look-ups beyond the limit of threads get their turn`() {
    let (gate, replies) = (Mailbox<Int>(), Mailbox<Int>())
    let threads = LookupThreads<Int, Int> { gate.waitForAll()?.first ?? $0 }
    let queries = Array(0..<Limits.Resolver.threads * 2)
    for query in queries { threads.start(query) { replies.post($0) } }
    gate.close()
    var all: [Int] = []
    while all.count < queries.count { all += replies.waitForAll() ?? [] }
    #expect(all.sorted() == queries)
  }

  @Test func `addresses outlive any outage, but not the answer that the name is gone`() {
    var cache = AddressCache()
    let year = 365 * 86_400
    #expect(cache.store(silence, for: "a", at: at(0)) == silence)
    _ = cache.store(Self.found(), for: "a", at: at(10))
    #expect(cache.freshResult(for: "A", at: at(10)) == Self.found())
    #expect(cache.freshResult(for: "a", at: at(11)) == nil)
    #expect(cache.store(silence, for: "a", at: at(year)) == Self.found())
    #expect(cache.freshResult(for: "a", at: at(year + 4)) == Self.found())
    #expect(cache.freshResult(for: "a", at: at(year + 5)) == nil)
    #expect(cache.store(absence, for: "a", at: at(year + 10)) == absence)
    #expect(cache.store(silence, for: "a", at: at(year + 20)) == silence)
  }

  @Test(arguments: [false, true]) func `a full cache keeps the names in use`(othersResolve: Bool) {
    var cache = AddressCache()
    _ = cache.store(Self.found(), for: "a", at: at(0))
    for number in 1...Limits.Resolver.cachedHosts + 10 {
      _ = cache.store(othersResolve ? Self.found() : absence, for: "b\(number)", at: at(number))
      if othersResolve { _ = cache.freshResult(for: "a", at: at(number)) }
    }
    #expect(cache.staleResult(for: "a", at: at(9_000)) == Self.found())
    #expect(cache.count == Limits.Resolver.cachedHosts)
  }

  @Test func `an absolute name is still found in the hosts file`() throws {
    #expect(
      try LinuxNetwork().addresses(of: "localhost", port: "0", searchList: .never).get().first?.isLoopback
        == true)
  }
}
