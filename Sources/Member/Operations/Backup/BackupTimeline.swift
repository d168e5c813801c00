import EtcdBase

/// The backups of all members for one timeline, or all backups that have no identity.
package struct BackupTimeline: Sendable {
  /// Nil for the backups without an identity.
  package var label: BackupLabel?
  /// Nil also if no copy of the label can be read.
  package var history: History?
  package var chains: [BackupChain]

  /// What `--history` calls the backups without an identity.
  package static let unknownName: String = "unknown"

  package var name: String { label?.text ?? Self.unknownName }
  package var files: [BackupFile] { chains.flatMap(\.files) }
  package var highestRevision: Int64 { max(files.map(\.revision).max() ?? 0, history?.firstRevision ?? 0) }

  /// From the oldest snapshot to the newest file. Older files of entries may have been applied before the timeline began.
  var times: ClosedRange<BackupTime> {
    let end: BackupTime = chains.compactMap(\.through).max() ?? BackupTime(milliseconds: 0)
    return (chains.flatMap(\.snapshots).map(\.through).min() ?? end)...end
  }

  /// Whether this timeline was being written while the other one was.
  func ran(beside other: BackupTimeline) -> Bool {
    let (start, period): (BackupTime, ClosedRange<BackupTime>) = (times.lowerBound, other.times)
    return files.contains {
      $0.through >= max(start, period.lowerBound) && max($0.from, start) <= period.upperBound
    }
  }

  /// A line for a list from which a person chooses.
  var summary: String {
    let members: [String] = Set(chains.map(\.member).filter { !$0.isEmpty }).sorted()
    let revisions: [Int64] = files.map(\.revision)
    let facts: [String?] = [
      origin, members.isEmpty ? nil : "members " + members.joined(separator: " "),
      "\(times.lowerBound.text) to \(times.upperBound.text)",
      "revisions \(revisions.min() ?? 0) to \(revisions.max() ?? 0)",
      chains.allSatisfy(\.snapshots.isEmpty) ? "no snapshot" : nil,
    ]
    return "--history \(name): " + facts.compactMap { $0 }.joined(separator: ", ")
  }

  private var origin: String? {
    guard let history else { return label == nil ? "written without an identity" : nil }
    guard let parent: History.Ancestor = history.ancestors.first else { return history.origin.rawValue }
    return
      "\(history.origin.rawValue) at revision \(parent.revision) of \(parent.timeline?.hex ?? Self.unknownName)"
  }
}
