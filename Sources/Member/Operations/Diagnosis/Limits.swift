import EtcdBase

extension Limits {
  /// What members say about themselves at `/diagnosis`.
  package enum Diagnosis {
    /// Time for another member's reply. It takes no disk, so a member that needs longer is in trouble.
    package static var replyTimeout: TimeSpan { .seconds(2) }
    /// A status of this age has missed two probes, and counts as unknown.
    static var statusLifetime: TimeSpan { .seconds(12) }
    /// The safety check tries every subset of up to this many voters. In a larger cluster with broken links, its result may be unknown.
    static var enumeratedVoters: Int { 12 }
  }
}

extension Limits.Events {
  /// Clients choose the names and keys in a text. A longer text is cut.
  package static var textBytes: Int { 512 }
}

extension Limits.Join {
  /// Data that was set aside is never deleted automatically, so a member stops rejoining before the copies fill its disk.
  package static var copiesSetAside: Int { 3 }
}

extension Limits.Peer {
  /// Difference between two members' clocks that gets a warning.
  package static var clockDifference: TimeSpan { .seconds(1) }
}

extension Limits.Witness {
  /// Size of a file of its log: 25,000 entries without their data.
  package static var segmentBytes: Int { 1_000_000 }
}
