extension Limits {
  /// Name look-ups.
  package enum Resolver {
    /// Names for which one `Resolver` waits, and callers for each name. More get the last known addresses or a failure at once.
    package static var waitingLookups: Int { 1_024 }
    /// Look-ups in one direction that run at the same time, each on its own thread. More wait for their turn.
    package static var threads: Int { 64 }
    /// Hosts whose addresses are cached, and for how long. A member whose certificate is refused, or a proxy with many
    /// clients, dials again and again. A full cache evicts the least recently used name, failures first.
    package static var cachedHosts: Int { 1_024 }
    package static var cacheTime: TimeSpan { .seconds(1) }
    /// If no name server answers in this time, the host's last good addresses are used. As RFC 8767.
    package static var staleAfterTime: TimeSpan { .seconds(1) }
    /// Stale addresses are used for this long before the name servers are queried again.
    package static var staleUseTime: TimeSpan { .seconds(5) }
    /// Look-ups of callers' names that are cached.
    package static var cachedNames: Int { 1_024 }
    /// A look-up that lets a caller in is cached for this long.
    package static var acceptedNameTime: TimeSpan { .seconds(60) }
    /// A look-up that keeps a caller out is cached for a shorter time: its owner may be mending the record.
    package static var refusedNameTime: TimeSpan { .seconds(10) }
  }
}
