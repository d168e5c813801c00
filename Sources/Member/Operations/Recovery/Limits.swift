import EtcdBase

extension Limits.History {
  /// Terms whose first entries a member remembers. A log that forked before the oldest of them cannot be recognized.
  static var termMarks: Int { 32 }
  /// The largest statement of a peer that is parsed. A real one has at most 3 kB.
  package static var statementBytes: Int { 16 << 10 }
  /// Damaged copies that stay in quarantine. The oldest one beyond this is removed after a repair has succeeded.
  package static var quarantinedCopies: Int { 3 }
  /// Damaged copies other than the newest are also removed while together they are larger than this.
  static var quarantinedBytes: Int { 2 << 30 }
}

extension Limits.Repair {
  /// Rounds in which a member asks for the others' digests, a second apart. A larger store takes longer to hash than that, but on all members.
  package static var rounds: Int { 30 }
  /// Retries of a comparison of hashes that a lagging member has left undecided, a second apart. Each can hash all keys at the other members,
  /// and delays the CORRUPT alarm.
  package static var hashRetries: Int { 10 }
  /// A damaged member looks for a healthy one for this long: enough for an election. Then it ends with advice, and its next start tries again.
  package static var patience: TimeSpan { .seconds(10) }
  /// Pause between two such attempts.
  package static var retryInterval: TimeSpan { .milliseconds(250) }
}
