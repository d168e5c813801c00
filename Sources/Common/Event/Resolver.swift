import EtcdBase
import EtcdPlatform
import Glibc

/// Looks up names on a thread of its own, because glibc's resolver blocks. Results arrive on the loop. `AddressCache` keeps them
/// for a moment, and longer while no name server replies.
package final class Resolver {
  /// A look-up that failed; its text is `getaddrinfo`'s.
  package struct Failure: Error, Equatable, Sendable, CustomStringConvertible {
    package var name: String
    package var reason: String
    /// No name server replied, so the failure says nothing about the host.
    package var isTemporary = false
    /// As Go words it.
    package var description: String { "lookup \(name): \(reason)" }
  }

  /// The look-ups for the thread, and their results. Each message has the number of its look-up.
  private let queries: Mailbox<(UInt64, @Sendable () -> any Sendable)> = Mailbox()
  private let replies: Mailbox<(UInt64, any Sendable)>
  private let wake = Wake()
  private var watch: WakeWatch?
  private var thread: Thread?
  private var waiting: [UInt64: (any Sendable) -> Void] = [:]
  /// The look-ups sent to the system's resolver so far. Each has its count as its number.
  private(set) var lookupCount: UInt64 = 0
  private typealias Addresses = AddressCache<Result<[SocketAddress], Failure>>
  private var cache = Addresses()
  /// Callbacks that wait for the addresses of a host.
  private var callers: [Addresses.Host: [(Result<[SocketAddress], Failure>) -> Void]] = [:]
  private var callerCount = 0
  /// If a look-up takes too long, its timer fires and the stale result is used.
  private var staleTimers: [Addresses.Host: Timer] = [:]
  private unowned let loop: EventLoop

  package init(_ loop: EventLoop) {
    self.loop = loop
    replies = Mailbox { [wake] in wake.signal() }
    watch = wake.watch(on: loop) { [unowned self] in deliver() }
  }

  deinit { queries.close() }

  /// All addresses of a host, in the resolver's order. A literal address needs no look-up. `done` runs on the loop, after this
  /// method has returned.
  package func addresses(
    of name: String, port: UInt16, _ done: @escaping (Result<[SocketAddress], Failure>) -> Void
  ) {
    if let literal = SocketAddress(literal: name.isEmpty ? "127.0.0.1" : name, port: port) {
      return loop.post { done(.success([literal])) }
    }
    let host = Addresses.Host(name: name, port: port)
    if let known = cache.value(for: host, at: loop.now) { return loop.post { done(known) } }
    guard callerCount < Limits.Resolver.waitingLookups else {
      return loop.post { done(.failure(Failure(name: name, reason: "too many lookups"))) }
    }
    callerCount += 1
    callers[host, default: []].append(done)
    guard cache.startLookup(of: host) else { return }
    send({ Self.lookUp(name, String(port)) }, done: { [unowned self] in finish($0, host) })
    staleTimers[host] = Timer(loop, after: Limits.Resolver.staleAfterTime) { [unowned self] in
      staleTimers[host] = nil
      if let stale = cache.staleValue(for: host, at: loop.now) { report(stale, host) }
    }
  }

  private func finish(_ result: Result<[SocketAddress], Failure>, _ host: Addresses.Host) {
    staleTimers[host] = nil
    var isTemporary = false
    var isGood = true
    if case .failure(let failure) = result { (isGood, isTemporary) = (false, failure.isTemporary) }
    report(
      cache.finishLookup(of: host, result, isGood: isGood, isTemporary: isTemporary, at: loop.now), host)
  }

  private func report(_ result: Result<[SocketAddress], Failure>, _ host: Addresses.Host) {
    let waiters = callers.removeValue(forKey: host) ?? []
    callerCount -= waiters.count
    for done in waiters { done(result) }
  }

  /// The addresses of a host; empty without any. Blocks the caller: for programs that have not started a loop.
  package static func addressesNow(of host: String, port: UInt16) -> [SocketAddress] {
    if let literal = SocketAddress(literal: host, port: port) { return [literal] }
    return (try? lookUp(host, String(port)).get()) ?? []
  }

  /// The names of an address, by reverse look-up; empty when it has none.
  package func names(of address: SocketAddress, _ done: @escaping ([String]) -> Void) {
    guard waiting.count < Limits.Resolver.waitingLookups else { return loop.post { done([]) } }
    send({ Self.name(of: address, flags: NI_NAMEREQD).map { [$0] } ?? [] }, done: done)
  }

  /// Runs `query` on the thread, and `done` on the loop.
  private func send<Reply: Sendable>(_ query: @escaping @Sendable () -> Reply, done: @escaping (Reply) -> Void)
  {
    if thread == nil { thread = startThread() }
    lookupCount += 1
    waiting[lookupCount] = { if let reply = $0 as? Reply { done(reply) } }
    queries.post((lookupCount, { query() }))
  }

  private func deliver() {
    for (number, reply) in replies.takeAll() { waiting.removeValue(forKey: number)?(reply) }
  }

  private func startThread() -> Thread {
    Thread(name: "resolver") { [queries, replies] in
      while let messages = queries.waitForAll() {
        for (number, query) in messages { replies.post((number, query())) }
      }
    }
  }

  /// Blocks the caller.
  package static func lookUp(_ host: String, _ port: String) -> Result<[SocketAddress], Failure> {
    var hints = addrinfo()
    hints.ai_socktype = SOCK_STREAM_
    var list: UnsafeMutablePointer<addrinfo>?
    let code = getaddrinfo(host, port, &hints, &list)
    guard code == 0 else {
      // glibc has several errors for what Go calls "no such host".
      if code == EAI_NONAME || code == -5 { return .failure(Failure(name: host, reason: "no such host")) }
      let reason: String = gai_strerror(code).map { String(cString: $0) } ?? "error \(code)"
      return .failure(Failure(name: host, reason: reason, isTemporary: true))
    }
    defer { freeaddrinfo(list) }
    guard let first = list?.pointee else { return .success([]) }
    let entries: [addrinfo] = sequence(first: first) { $0.ai_next?.pointee }.filter { $0.ai_addr != nil }
    let found = entries.map {
      SocketAddress(c: UnsafeRawBufferPointer(start: $0.ai_addr, count: Int($0.ai_addrlen)))
    }
    // A hosts file may list an address twice.
    var seen: Set<SocketAddress> = []
    return .success(found.filter { seen.insert($0).inserted })
  }

  /// - Parameter flags: those of `getnameinfo`. Blocks the caller, unless they ask for the numeric form.
  package static func name(of address: SocketAddress, flags: Int32) -> String? {
    var name = [CChar](repeating: 0, count: 1025)
    let code: Int32? = address.withC { getnameinfo($0, $1, &name, socklen_t(name.count), nil, 0, flags) }
    return code == 0 ? String(utf8: name.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }) : nil
  }
}
