import EtcdWire

/// Decides from a peer's revisions whether it was restored with the same bump as this member.
///
/// A bump marks its revision as compacted, so equal compacted revisions settle the question. A higher one has two explanations: a larger
/// bump, or a compaction that the peer has applied while this member was down. An entry adds at most one revision, so the peer's log tells
/// them apart: it is too short to explain a bump.
struct BumpCheck {
  private enum Verdict: Equatable {
    case same, different
    /// The peer has compacted since the restore, if its log has at least this many entries after those of the restore.
    case sameIfLogHas(entries: UInt64)
    /// The peer's store is empty. If its log is too, it will receive the leader's store.
    case sameIfLogIsEmpty
  }

  private var verdict: Verdict
  private let restoredIndex: UInt64
  /// The peer has been found to differ, also by an earlier check.
  private(set) var isRefuted: Bool

  /// - Parameter earlier: the check of the same process that this one repeats.
  init(revision: Int64, compactRevision: Int64, against start: RestoredStart, earlier: BumpCheck? = nil) {
    let compacted = max(0, compactRevision)
    if revision < start.revision || compacted < start.compactRevision {
      verdict = revision <= 1 ? .sameIfLogIsEmpty : .different
    } else if compacted == start.compactRevision {
      verdict = .same
    } else {
      verdict = .sameIfLogHas(entries: UInt64(revision - start.revision))
    }
    restoredIndex = start.index
    isRefuted = verdict == .different || earlier?.isRefuted == true
  }

  var isPassed: Bool { verdict == .same }
  /// The peer has either served since the restore, or has a larger bump.
  var isAhead: Bool { if case .sameIfLogHas = verdict { true } else { false } }

  /// Whether Raft may see a message. While the verdict is open, only heartbeats pass, because Raft sends no entries without them.
  ///
  /// - Parameters:
  ///   - lastIndex: the end of this member's log.
  ///   - hasServed: that log shows that the peer has served in this timeline.
  mutating func admits(_ message: RaftMessage, lastIndex: UInt64, hasServed: Bool) -> Bool {
    switch (verdict, message.type) {
    case (.sameIfLogHas(let entries), _) where hasServed && !isRefuted && hasEntries(entries, upTo: lastIndex):
      decide(isSame: true)
    // Only a leader gets this response, and it has every entry that the peer has applied.
    case (.sameIfLogHas(let entries), .heartbeatResp) where !hasEntries(entries, upTo: lastIndex):
      decide(isSame: false)
    case (.sameIfLogHas, .heartbeat), (.sameIfLogIsEmpty, .heartbeatResp): return true
    case (.sameIfLogHas(let entries), .app): decide(isSame: hasEntries(entries, upTo: message.commit))
    case (.sameIfLogHas(let entries), .vote), (.sameIfLogHas(let entries), .preVote):
      decide(isSame: hasEntries(entries, upTo: message.index))
    // The snapshot replaces this member's store with that of the peer.
    case (.sameIfLogHas, .snap): decide(isSame: true)
    case (.sameIfLogIsEmpty, .appResp): decide(isSame: message.reject && message.rejectHint == 0)
    case (.sameIfLogIsEmpty, .vote), (.sameIfLogIsEmpty, .preVote), (.sameIfLogIsEmpty, .app):
      decide(isSame: false)
    default: break
    }
    return isPassed
  }

  private func hasEntries(_ count: UInt64, upTo index: UInt64) -> Bool {
    index >= restoredIndex && index - restoredIndex >= count
  }

  private mutating func decide(isSame: Bool) {
    verdict = isSame ? .same : .different
    isRefuted = !isSame
  }
}
