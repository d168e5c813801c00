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
    package var isTemporary: Bool

    package init(name: String, reason: String, isTemporary: Bool = false) {
      self.name = name
      self.reason = reason
      self.isTemporary = isTemporary
    }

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

  /// The addresses to use for a name whose lookup has failed or is late.
  package var fallback: (String) -> Set<SocketAddress> = { _ in [] }
  private let loop: EventLoop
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
    let reply: (Addresses) -> Void = { [weak self] result in
      let found = result.flatMapError { failure -> Addresses in
        let known = self?.fallback(name) ?? []
        return known.isEmpty ? .failure(failure) : .success(known.sorted { $0.host < $1.host })
      }
      done(found.map { $0.map { $0.with(port: port) } })
    }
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
      let fallback: Addresses? = fallback(name).isEmpty ? nil : .failure(Failure(name: name, reason: "timeout"))
      guard let stale = staleResult(for: name) ?? fallback else { return }
      for done in lookups.updateValue(Lookup(), forKey: name)?.callers ?? [] { done(stale) }
    }
  }

  private func staleResult(for name: String) -> Addresses? {
    service.hosts.cache.withLock { $0.staleResult(for: name, at: loop.now) }
  }

  /// The addresses of a host; empty without any. Blocks the caller: for programs that have not started a loop.
  package static func addressesNow(of host: String, port: UInt16) -> [SocketAddress] {
    (try? resolveNow(host, port: port).get()) ?? []
  }

  /// The same, with the reason for a failure.
  package static func resolveNow(_ host: String, port: UInt16) -> Addresses {
    if let literal = SocketAddress(literal: host, port: port) { return .success([literal]) }
    return NameService.shared.hosts.resolve(host).map { $0.map { $0.with(port: port) } }
  }

  /// The last addresses of each host that this process has looked up. The next program of the process can `inherit` them, so that it
  /// reaches its peers while no name server replies.
  package static var knownAddresses: [String: [String]] {
    NameService.shared.hosts.cache.withLock { $0.recentResults }.mapValues { $0.map(\.host) }
  }

  package static func inherit(_ known: [String: [String]]) {
    for (name, hosts) in known {
      let addresses = hosts.compactMap { SocketAddress(literal: $0, port: 0) }
      NameService.shared.hosts.cache.withLock { $0.storeStale(addresses, for: name, at: EventLoop.clock) }
    }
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
    let rule = NameService.shared.hosts.cache.withLock { $0.searchList(for: host) }
    return localNetwork.value.addresses(of: host, port: port, searchList: rule)
  }
}
