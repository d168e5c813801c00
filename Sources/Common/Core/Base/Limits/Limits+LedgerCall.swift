extension Limits {
  /// A proxy's requests to the members on behalf of its tenants.
  package enum LedgerCall {
    /// For all attempts together. It is longer than a member waits for the first scan of a prefix.
    package static var time: TimeSpan { .seconds(5) }
    /// The usage of 10,000 tenants takes less than half of this.
    package static var replyBytes: Int { 1 << 20 }
  }
}
