extension Limits {
  /// Name look-ups.
  package enum Resolver {
    /// Look-ups that wait for the resolver's thread. More are refused at once.
    package static var waitingLookups: Int { 1_024 }
    /// Hosts whose addresses are cached, and for how long. A member whose certificate is refused, or a proxy with many
    /// clients, dials again and again.
    package static var cachedHosts: Int { 1_024 }
    package static var cacheTime: TimeSpan { .seconds(1) }
    /// If no name server answers in this time, the host's last good addresses are used. As RFC 8767.
    package static var staleAfterTime: TimeSpan { .seconds(1) }
    /// Stale addresses are used for this long before the name servers are queried again.
    package static var staleUseTime: TimeSpan { .seconds(5) }
    /// Addresses older than this are not used.
    package static var staleTime: TimeSpan { .seconds(24 * 3600) }
    /// Look-ups of callers' names that are cached.
    package static var cachedNames: Int { 1_024 }
    /// A look-up that lets a caller in is cached for this long.
    package static var acceptedNameTime: TimeSpan { .seconds(60) }
    /// A look-up that keeps a caller out is cached for a shorter time: its owner may be mending the record.
    package static var refusedNameTime: TimeSpan { .seconds(10) }
  }
}
