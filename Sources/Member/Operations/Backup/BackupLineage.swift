import EtcdBase

/// A timeline and its ancestors, each up to the revision at which the next one branched off.
///
/// Example: A runs to revision 90, and is restored at 50 as B. The lineage of B is all of B, and A up to 50. Revisions 51 to 90 of A were
/// abandoned, so only a restore that names A gets them.
package struct BackupLineage: Sendable {
  package struct Part: Sendable {
    package var timeline: BackupTimeline
    /// The branch point. Of the first part: `Int64.max`.
    package var lastRevision: Int64
  }

  /// The chosen timeline first. A part has no chains if its backups are not in the location.
  package var parts: [Part]
  /// What a person should know about the choice.
  package var warnings: [String] = []

  /// The files that hold a revision of the lineage.
  package var files: [BackupFile] {
    parts.flatMap { part in part.timeline.files.filter { !$0.isSnapshot || $0.revision <= part.lastRevision } }
  }

  package var newestRevision: Int64 {
    parts.compactMap { part in part.timeline.files.map { min($0.revision, part.lastRevision) }.max() }.max()
      ?? 0
  }

  /// The same without the snapshots from a revision on.
  package func keepingSnapshots(before revision: Int64) -> BackupLineage {
    var lineage: BackupLineage = self
    for place in parts.indices {
      lineage.parts[place].timeline.chains = parts[place].timeline.chains.map {
        $0.filter { !$0.isSnapshot || $0.revision < revision }
      }
    }
    return lineage
  }

  /// The revision itself, or the branch point if a restore has skipped to or over it. The keys are the same at both.
  package func skippingBumps(_ revision: Int64) -> Int64 {
    zip(parts, parts.dropFirst()).reduce(revision) { revision, pair in
      revision <= pair.0.timeline.history?.firstRevision ?? 0 ? min(revision, pair.1.lastRevision) : revision
    }
  }

  /// The revision of the oldest snapshot after a revision. Its history may still have that one.
  package func snapshotRevision(after revision: Int64) -> Int64? {
    files.filter { $0.isSnapshot && $0.revision > revision }.map(\.revision).min()
  }

  /// The part that can restore a revision. Nil if there is none.
  package func holder(of revision: Int64) -> Part? {
    parts.first { revision <= $0.lastRevision && $0.has(revision) }
  }

  /// The part that holds a moment. For a time, the caller must still `check` the revision that it arrives at.
  package func part(for moment: RestoreMoment) throws(BackupError) -> Part {
    guard let tip: Part = parts.first else { broken("a lineage without a timeline") }
    switch moment {
    case .newest:
      if tip.timeline.chains.allSatisfy(\.snapshots.isEmpty), parts.count > 1 {
        throw BackupError(
          "the timeline \(tip.timeline.name) has no snapshot in the backups. To restore the state that it began with, "
            + "add --revision \(parts[1].lastRevision)")
      }
      return tip
    case .entry: return tip
    case .revision(let revision):
      if let part: Part = holder(of: revision) { return part }
      try parts.first { $0.has(revision) }?.check(revision)
      return parts.last { revision <= $0.lastRevision && !$0.timeline.chains.isEmpty } ?? tip
    case .time(let time): return part(at: time) ?? parts.last { !$0.timeline.chains.isEmpty } ?? tip
    }
  }

  /// The timeline that was running at a time, even if its backups do not reach back so far: an ancestor would give an older state.
  private func part(at time: Int64) -> Part? {
    /// A later part whose start is not known.
    var undated: Part?
    for part in parts {
      let timeline: BackupTimeline = part.timeline
      if timeline.chains.contains(where: { $0.snapshots.contains { $0.through.nanoseconds <= time } }) {
        return timeline.times.upperBound.nanoseconds < time ? undated ?? part : part
      }
      if let history: History = timeline.history, (history.began + .seconds(1)).nanoseconds <= time {
        return part
      }
      if timeline.history?.origin ?? .upgraded == .upgraded { undated = part }
    }
    return nil
  }
}

extension BackupLineage.Part {
  fileprivate func has(_ revision: Int64) -> Bool {
    // By the names of the files alone. The restore compares the logs.
    (try? RestorePlanner.plan(revision, in: timeline.chains, { _, _, _ in timeline.label != nil })) != nil
  }

  /// Throws if the revision lies behind the branch point.
  package func check(_ revision: Int64) throws(BackupError) {
    if revision <= lastRevision { return }
    throw BackupError(
      "revision \(revision) belongs to the timeline \(timeline.name), which the cluster left at revision \(lastRevision). "
        + "To use that abandoned state anyway, add --history \(timeline.name)")
  }
}
