extension Limits {
  /// How proxies choose a history, and how they verify what they remember of it.
  package enum ProxyHistory {
    /// A proxy without a history waits this long for the remaining endpoints after the first one has answered.
    package static var surveyTime: TimeSpan { .seconds(1) }
    /// Wait before a proxy follows an unrelated cluster that answers at all its endpoints. It allows for a few more connections, which a
    /// load balancer may send to other members.
    package static var waitForAll: TimeSpan { .seconds(1) }
    /// The same if that cluster answers at a majority of the endpoints.
    package static var waitForMajority: TimeSpan { .seconds(5) }
    /// The same if it answers at half of them or fewer, as one reinstalled machine does. It outlasts a restart of the other members.
    package static var waitForMinority: TimeSpan { .seconds(30) }
    /// A choice that rests on a minority of the endpoints is not saved for this long, and is reversed if more of them report another history.
    package static var provisionalTime: TimeSpan { .seconds(3_600) }
    /// Interval between checks of an endpoint whose answer can change on an open connection: a proxy, or a member without an identity.
    package static var recheckInterval: TimeSpan { .seconds(1) }
    /// The same while the endpoint has no requests.
    package static var idleRecheckInterval: TimeSpan { .seconds(4) }
    /// Wait before a verification that got no answer is repeated.
    package static var retryInterval: TimeSpan { .milliseconds(100) }
    /// A mirror up to this size, and with at most one page of keys, is compared with the cluster in full.
    package static var fullComparisonBytes: Int64 { 4 * 1024 * 1024 }
    /// The newest changes that a larger mirror compares. A single one could match by chance, such as a periodic write of the same value.
    package static var recentChanges: Int { 8 }
    /// A stored copy is searched for them in this many last revisions first, and in full only if those have none.
    package static var recentRevisions: Int64 { 64 }
  }
}
