import EtcdBase

/// Caches the results of name look-ups for `Limits.Resolver.cacheTime`, failures included. While no name server replies, the last
/// good result stays in use, as RFC 8767 suggests. Its age does not matter, because a connection may last for months without a look-up.
///
/// The system's resolver reports no time to live and queries the name servers each time. Without a cache, a client that retries
/// ten times a second would query them as often.
struct AddressCache {
  private struct Entry {
    var usedAt: Instant
    var searchList: Resolver.SearchList = .asConfigured
    var last: (result: Resolver.Addresses, until: Instant)?
    /// The result is from the previous program of this process, which had the same rule for the search list.
    var isInherited: Bool = false

    var isGood: Bool { if case .success = last?.result { true } else { false } }
    /// The lowest is evicted first, so that names that do not resolve cannot displace known addresses.
    var rank: (Int, Instant) { (isGood || searchList != .asConfigured ? 1 : 0, usedAt) }
  }

  /// By name in lower case.
  private var entries: [String: Entry] = [:]

  var count: Int { entries.count }

  /// The last good results for the names that were used last.
  var recentResults: [String: [SocketAddress]] {
    let recent = entries.filter(\.value.isGood).sorted { ($0.value.usedAt, $0.key) > ($1.value.usedAt, $1.key) }
    return Dictionary(uniqueKeysWithValues: recent.prefix(Limits.Resolver.inheritedHosts).map { ($0, $1) })
      .compactMapValues { try? Array($0.last?.result.get().prefix(Limits.Resolver.inheritedAddresses) ?? []) }
  }

  /// Adds a result that serves only while no name server replies.
  mutating func storeStale(_ addresses: [SocketAddress], for name: String, at now: Instant) {
    use(name, at: now) {
      $0.last = (.success(addresses), now)
      $0.isInherited = true
    }
  }

  /// The cached result, if it is fresh.
  mutating func freshResult(for name: String, at now: Instant) -> Resolver.Addresses? {
    use(name, at: now) { $0.last.flatMap { now < $0.until ? $0.result : nil } }
  }

  /// The last good result, which then stays fresh for `Limits.Resolver.staleUseTime`; nil without one.
  mutating func staleResult(for name: String, at now: Instant) -> Resolver.Addresses? {
    use(name, at: now) { entry in
      guard entry.isGood else { return nil }
      entry.last?.until = now + Limits.Resolver.staleUseTime
      return entry.last?.result
    }
  }

  /// Stores the result of a look-up and returns the one to use.
  mutating func store(_ result: Resolver.Addresses, for name: String, at now: Instant) -> Resolver.Addresses {
    if case .failure(let failure) = result, failure.isTemporary, let stale = staleResult(for: name, at: now) {
      return stale
    }
    use(name, at: now) {
      $0.last = (result, now + Limits.Resolver.cacheTime)
      $0.isInherited = false
    }
    return result
  }

  func searchList(for name: String) -> Resolver.SearchList {
    entries[name.lowercased()]?.searchList ?? .asConfigured
  }

  /// Discards the cached result if the rule becomes stricter, because the search list may have led to another host.
  mutating func restrictSearchList(for name: String, to rule: Resolver.SearchList, at now: Instant) {
    use(name, at: now) {
      guard rule > $0.searchList else { return }
      $0.searchList = rule
      if !$0.isInherited { $0.last = nil }
    }
  }

  private mutating func use<Value>(_ name: String, at now: Instant, _ body: (inout Entry) -> Value) -> Value {
    let key = name.lowercased()
    if entries[key] == nil, count >= Limits.Resolver.cachedHosts,
      let evicted = entries.min(by: { $0.value.rank < $1.value.rank })
    {
      entries[evicted.key] = nil
    }
    entries[key]?.usedAt = now
    return body(&entries[key, default: Entry(usedAt: now)])
  }
}
