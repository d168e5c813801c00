import EtcdBackup
import EtcdBase
import EtcdCLI

/// A line of `backup list`: the backups of one member with one data directory.
struct BackupRow {
  private let chain: BackupChain
  private let bytes: Int64
  private var uncertain: [BackupTimeline.UncertainPeriod] = []
  /// The gaps of the folder that can be restored from other folders.
  private var covered: [ClosedRange<UInt64>] = []

  init(_ chain: BackupChain, _ sizes: [String: Int64]) {
    self.chain = chain
    bytes = chain.files.reduce(0) { $0 + (sizes["\(chain.path)/\($1.name)"] ?? 0) }
  }

  /// Adds what depends on the other members of the timeline.
  static func compare(_ rows: inout [BackupRow], in target: any BackupTarget) throws {
    let directory: ScratchDirectory = try ScratchDirectory()
    defer { withExtendedLifetime(directory) {} }
    let reader = BackupReader(target)
    for timeline in BackupCatalog(rows.map(\.chain), in: target).timelines {
      let logs = LogComparison(timeline.chains, reader, scratch: directory.path)
      for place in rows.indices where rows[place].chain.label == timeline.label {
        let chain: BackupChain = rows[place].chain
        rows[place].covered = rows[place].gaps.map(\.entries).filter { timeline.covers($0, of: chain, logs) }
        rows[place].uncertain = try timeline.uncertainPeriods(of: chain, logs, reader, scratch: directory.path)
      }
    }
  }

  private var revision: Int64 { chain.files.map(\.revision).max() ?? 0 }
  private var history: String { chain.label?.text ?? BackupTimeline.unknownName }

  private static func between(_ times: ClosedRange<BackupTime>) -> String {
    "between \(times.lowerBound.text) and \(times.upperBound.text)"
  }

  private var finalGap: [(entries: ClosedRange<UInt64>, text: String)] {
    chain.finalGap(checkpoint: chain.checkpoints.last).map { [$0] } ?? []
  }

  private var gaps: [(entries: ClosedRange<UInt64>, text: String)] {
    Self.gaps(in: chain, checkpoint: chain.checkpoints.last)
  }

  /// Every gap of a folder, as `backup list` and `backup verify` describe it.
  static func gaps(in chain: BackupChain, checkpoint: BackupCheckpoint?) -> [(
    entries: ClosedRange<UInt64>, text: String
  )] {
    let inner = chain.gaps.map { (entries: $0.entries, text: "moments are missing " + between($0.times)) }
    return inner + (chain.finalGap(checkpoint: checkpoint).map { [$0] } ?? [])
  }

  private func line(for gap: (entries: ClosedRange<UInt64>, text: String)) -> String {
    gap.text + (covered.contains(gap.entries) ? ", but other folders cover them" : "")
  }

  /// An idle member writes only checkpoints, which show that its newest state is still current.
  private var idleNote: String {
    guard finalGap.isEmpty, let end = chain.spans.last?.upperBound, let time = chain.checkpoints.last?.time,
      time > end
    else { return "" }
    return " (unchanged until \(time.text))"
  }

  private var doubts: [String] {
    uncertain.map {
      "the state is uncertain \(Self.between($0.times)): "
        + ($0.lowestRevision == $0.highestRevision
          ? "its revision is \($0.lowestRevision), but leases, users or v2 keys may have changed"
          : "its revision is between \($0.lowestRevision) and \($0.highestRevision)")
    }
  }

  /// What the table has no column for.
  var footnotes: [String] { (finalGap.map(line) + doubts).map { "\(chain.path): \($0)" } }

  var text: String {
    let spans = chain.spans.map { "\($0.lowerBound.text) to \($0.upperBound.text)" }
    let restorable =
      spans.isEmpty ? "no snapshot yet, so nothing can be restored" : spans.joined(separator: ", ") + idleNote
    let notes = (gaps.map(line) + doubts).map { "\n  " + $0 }.joined()
    return
      "\(chain.path): \(restorable); revision \(revision), \(chain.snapshots.count) snapshots, \(sizeText(bytes)), history \(history)\(notes)"
  }

  static let header = ["member", "from", "to", "revision", "snapshots", "size", "history"]

  /// A row for each span.
  var cells: [[String]] {
    let rest = ["\(revision)", "\(chain.snapshots.count)", sizeText(bytes), history]
    if chain.spans.isEmpty { return [[chain.path, "", ""] + rest] }
    return chain.spans.map { [chain.path, $0.lowerBound.text, $0.upperBound.text] + rest }
  }

  var json: JSONValue {
    let moments: [JSONValue] = chain.spans.map {
      JSONValue(["from": .string($0.lowerBound.text), "to": .string($0.upperBound.text)])
    }
    let periods: [JSONValue] = uncertain.map {
      JSONValue([
        "from": .string($0.times.lowerBound.text), "to": .string($0.times.upperBound.text),
        "lowestRevision": .integer($0.lowestRevision), "highestRevision": .integer($0.highestRevision),
      ])
    }
    return JSONValue([
      "path": .string(chain.path), "moments": .array(moments), "revision": .integer(revision),
      "snapshots": .integer(chain.snapshots.count), "bytes": .integer(bytes), "history": .string(history),
      "uncertain": .array(periods),
    ])
  }
}
