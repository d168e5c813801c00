/// The latest proof of progress from one source of events: a stream to a member, or the mirror.
///
/// Groups read their position from it, so a proof costs the same for any number of groups. Only `WatchTable.prove` changes it.
final class SourceProgress {
  /// The groups that the proof covers have delivered every event up to this revision.
  var revision: Int64 = 0
  /// The source has answered this many requests for progress.
  var answeredRequests: Int = 0
  var proofs: Int = 0
}

/// What a group needs to decide whether the proof of its source covers it.
struct ProgressSubscription {
  private let source: SourceProgress
  private let earlierRequests: Int
  private let createdAt: Int64
  /// The group's own position accounts for this many proofs.
  private var seenProofs: Int

  /// - Parameters:
  ///   - earlierRequests: the answers to this many requests may leave the group out,
  ///   - createdAt: unless they name a revision above this one.
  init(_ source: SourceProgress, earlierRequests: Int, createdAt: Int64 = .max) {
    self.source = source
    self.earlierRequests = earlierRequests
    self.createdAt = createdAt
    seenProofs = source.proofs
  }

  /// Nil unless a proof covers the group and has not been seen.
  var provenRevision: Int64? {
    let isCovered: Bool = earlierRequests < source.answeredRequests || createdAt < source.revision
    return isCovered && source.proofs > seenProofs ? source.revision : nil
  }

  mutating func markSeen() { seenProofs = source.proofs }
}
