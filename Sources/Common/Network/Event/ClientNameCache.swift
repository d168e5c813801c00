import EtcdBase

/// Checks by DNS that the holder of a certificate connects from an address that the certificate names. Results are cached, and
/// one look-up serves all callers that wait for it: a client that is refused and reconnects at once causes no further look-up.
///
/// Results that accept a client are valid for a minute, others only for ten seconds, because a member may have moved. Outgoing
/// connections use `Resolver` itself.
package final class ClientNameCache {
  enum Lookup: Hashable {
    /// The addresses of a host, as text.
    case addresses(String)
    /// The names of an address.
    case names(SocketAddress)
  }

  private struct Entry {
    var result: [String]
    var since: Instant
  }

  private struct Waiter {
    let accepts: ([String]) -> Bool
    let done: (Bool) -> Void
  }

  private let loop: EventLoop
  private let lookUp: (Lookup, @escaping ([String]) -> Void) -> Void
  private var entries: [Lookup: Entry] = [:]
  /// Callers that wait for a look-up. Each belongs to a connection, so their number is bounded.
  private var waiters: [Lookup: [Waiter]] = [:]

  package convenience init(_ loop: EventLoop) {
    let resolver = Resolver(loop)
    self.init(loop) { lookup, done in
      switch lookup {
      case .names(let address): resolver.names(of: address, done)
      case .addresses(let host):
        resolver.addresses(of: host, port: 0) { done((try? $0.get())?.map(\.host) ?? []) }
      }
    }
  }

  /// - Parameter lookUp: must call back once, and not from inside the call.
  init(_ loop: EventLoop, lookUp: @escaping (Lookup, @escaping ([String]) -> Void) -> Void) {
    self.loop = loop
    self.lookUp = lookUp
  }

  /// Checks that `name` resolves to `host` (in the form of `SocketAddress.host`). `done` runs on the loop, after this method has
  /// returned.
  package func name(_ name: String, resolvesTo host: String, _ done: @escaping (Bool) -> Void) {
    find(.addresses(name), Waiter(accepts: { $0.contains(host) }, done: done))
  }

  /// Looks up the names of `address` and passes them to `satisfy`; there may be none. `done` runs on the loop, after this method
  /// has returned.
  package func names(
    of address: SocketAddress, satisfy: @escaping ([String]) -> Bool, _ done: @escaping (Bool) -> Void
  ) {
    find(.names(address.with(port: 0)), Waiter(accepts: satisfy, done: done))
  }

  private func find(_ lookup: Lookup, _ waiter: Waiter) {
    if let entry = entries[lookup] {
      let isAccepted = waiter.accepts(entry.result)
      if loop.now - entry.since
        < (isAccepted ? Limits.Resolver.acceptedNameTime : Limits.Resolver.refusedNameTime)
      {
        return loop.post { waiter.done(isAccepted) }
      }
    }
    waiters[lookup, default: []].append(waiter)
    guard waiters[lookup]?.count == 1 else { return }
    lookUp(lookup) { [weak self] result in self?.finish(lookup, result) }
  }

  private func finish(_ lookup: Lookup, _ result: [String]) {
    removeOldEntries()
    entries[lookup] = Entry(result: result, since: loop.now)
    for waiter in waiters.removeValue(forKey: lookup) ?? [] { waiter.done(waiter.accepts(result)) }
  }

  private func removeOldEntries() {
    guard entries.count >= Limits.Resolver.cachedNames else { return }
    let now = loop.now
    entries = entries.filter { now - $0.value.since < Limits.Resolver.acceptedNameTime }
    guard entries.count >= Limits.Resolver.cachedNames else { return }
    if let oldest = entries.min(by: { $0.value.since < $1.value.since }) { entries[oldest.key] = nil }
  }
}
