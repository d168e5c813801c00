import CEtcdShim
import EtcdBase
import EtcdPlatform
import Glibc
import Synchronization

/// Looks up names for one event loop, on which the results arrive. All resolvers of a process share the cache and the threads of its
/// `NameService`. A resolver that is released drops the callers that wait for a look-up.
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

  package typealias Addresses = Result<[SocketAddress], Failure>

  /// When the search list of `/etc/resolv.conf` applies to a name. `/etc/hosts` always does.
  package enum SearchList: Comparable, Sendable {
    case asConfigured
    /// Only if the name does not resolve as written, whatever `ndots` says.
    case asFallback
    case never
  }

  private enum Reply: Sendable {
    case addresses(of: String, Addresses)
    case name(of: SocketAddress, String?)
  }

  private struct Lookup {
    var callers: [(Addresses) -> Void] = []
    /// Gives the callers the last known addresses if the look-up takes too long.
    var staleTimer: Timer?
  }

  private unowned let loop: EventLoop
  private let service: NameService
  private let replies: Inbox<Reply> = Inbox()
  private var watch: WakeWatch?
  private var lookups: [String: Lookup] = [:]
  private var reverseLookups: [SocketAddress: [([String]) -> Void]] = [:]

  package convenience init(_ loop: EventLoop) { self.init(loop, .shared) }

  init(_ loop: EventLoop, _ service: NameService) {
    self.loop = loop
    self.service = service
    watch = replies.watch(on: loop) { [unowned self] in deliver($0) }
  }

  /// All addresses of a host, in the resolver's order. A literal address needs no look-up. `done` runs on the loop, after this
  /// method has returned.
  package func addresses(
    of name: String, port: UInt16, _ done: @escaping (Result<[SocketAddress], Failure>) -> Void
  ) {
    if let literal = SocketAddress(literal: name.isEmpty ? "127.0.0.1" : name, port: port) {
      return loop.post { done(.success([literal])) }
    }
    let reply: (Addresses) -> Void = { done($0.map { $0.map { $0.with(port: port) } }) }
    if let known = service.hosts.cache.withLock({ $0.freshResult(for: name, at: loop.now) }) {
      return loop.post { reply(known) }
    }
    guard lookups[name]?.callers.count ?? lookups.count < Limits.Resolver.waitingLookups else {
      let result = staleResult(for: name) ?? .failure(Failure(name: name, reason: "too many lookups"))
      return loop.post { reply(result) }
    }
    if lookups[name] == nil {
      service.forward.start(name) { [replies] in replies.post(.addresses(of: name, $0)) }
    }
    lookups[name, default: Lookup()].callers.append(reply)
    guard lookups[name]?.staleTimer == nil else { return }
    lookups[name]?.staleTimer = Timer(loop, after: Limits.Resolver.staleAfterTime) { [unowned self] in
      guard let stale = staleResult(for: name) else { return }
      for done in lookups.updateValue(Lookup(), forKey: name)?.callers ?? [] { done(stale) }
    }
  }

  private func staleResult(for name: String) -> Addresses? {
    service.hosts.cache.withLock { $0.staleResult(for: name, at: loop.now) }
  }

  /// The addresses of a host; empty without any. Blocks the caller: for programs that have not started a loop.
  package static func addressesNow(of host: String, port: UInt16) -> [SocketAddress] {
    if let literal = SocketAddress(literal: host, port: port) { return [literal] }
    return (try? NameService.shared.hosts.resolve(host).get())?.map { $0.with(port: port) } ?? []
  }

  /// Applies to all later look-ups of this name in the process, unless the name already has a stricter rule.
  package static func restrictSearchList(for name: String, to rule: SearchList) {
    NameService.shared.hosts.cache.withLock { $0.restrictSearchList(for: name, to: rule, at: EventLoop.clock) }
  }

  /// The names of an address, by reverse look-up; empty when it has none.
  package func names(of address: SocketAddress, _ done: @escaping ([String]) -> Void) {
    guard reverseLookups.count < Limits.Resolver.waitingLookups else { return loop.post { done([]) } }
    reverseLookups[address, default: []].append(done)
    service.reverse.start(address) { [replies] in replies.post(.name(of: address, $0)) }
  }

  private func deliver(_ reply: Reply) {
    switch reply {
    case .addresses(let name, let result):
      for done in lookups.removeValue(forKey: name)?.callers ?? [] { done(result) }
    case .name(let address, let name):
      for done in reverseLookups.removeValue(forKey: address) ?? [] { done(name.map { [$0] } ?? []) }
    }
  }

  /// Bypasses the cached results, for decisions such as a bootstrap that need the present state of DNS. Blocks the caller.
  package static func lookUp(_ host: String, _ port: String) -> Addresses {
    askSystem(host, port, NameService.shared.hosts.cache.withLock { $0.searchList(for: host) })
  }

  static func askSystem(_ host: String, _ port: String, _ rule: SearchList) -> Addresses {
    var hints = addrinfo()
    hints.ai_socktype = SOCK_STREAM_
    var list: UnsafeMutablePointer<addrinfo>?
    let code =
      rule == .asConfigured
      ? getaddrinfo(host, port, &hints, &list)
      : cshim_getaddrinfo_as_written(host, port, &hints, &list, rule == .never ? 0 : 1)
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
    return code == 0 ? String(utf8: name.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }) : nil
  }
}
