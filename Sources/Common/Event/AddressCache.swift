import EtcdBase

/// Caches the results of name look-ups for `Limits.Resolver.cacheTime`, failures included. While no name server replies, the last
/// good result stays in use, as RFC 8767 suggests.
///
/// The system's resolver reports no time to live and queries the name servers each time. Without a cache, a client that retries
/// ten times a second would query them as often.
struct AddressCache<Value> {
  struct Host: Hashable {
    var name: String
    var port: UInt16
  }

  struct Entry {
    var value: Value
    var until: Instant
    var isGood: Bool
    /// When the look-up succeeded.
    var since: Instant
  }

  private(set) var entries: [Host: Entry] = [:]
  private var pending: Set<Host> = []

  /// The cached result, if it is fresh.
  func value(for host: Host, at now: Instant) -> Value? {
    guard let entry = entries[host], now < entry.until else { return nil }
    return entry.value
  }

  /// Registers a look-up. False if one for the same host is already running: its result serves both.
  mutating func startLookup(of host: Host) -> Bool { pending.insert(host).inserted }

  /// Stores the result of a look-up and returns the one to use.
  ///
  /// - Parameter isTemporary: no name server replied, so `value` says nothing about the host.
  mutating func finishLookup(
    of host: Host, _ value: Value, isGood: Bool, isTemporary: Bool, at now: Instant
  ) -> Value {
    pending.remove(host)
    if isTemporary, let stale = staleValue(for: host, at: now) { return stale }
    removeOldEntries(at: now)
    entries[host] = Entry(
      value: value, until: now + Limits.Resolver.cacheTime, isGood: isGood, since: now)
    return value
  }

  /// The last good result, which then stays valid for `Limits.Resolver.staleUseTime`; nil without one.
  mutating func staleValue(for host: Host, at now: Instant) -> Value? {
    guard let entry = entries[host], entry.isGood, now - entry.since < Limits.Resolver.staleTime else {
      return nil
    }
    entries[host]?.until = now + Limits.Resolver.staleUseTime
    return entry.value
  }

  private mutating func removeOldEntries(at now: Instant) {
    guard entries.count >= Limits.Resolver.cachedHosts else { return }
    entries = entries.filter { now < $0.value.until }
    if entries.count >= Limits.Resolver.cachedHosts { entries = [:] }
  }
}
