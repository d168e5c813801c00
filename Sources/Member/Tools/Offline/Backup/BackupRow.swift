import EtcdBackup
import EtcdBase
import EtcdCLI

/// A line of `backup list`: the backups of one member with one data directory.
struct BackupRow {
  private let chain: BackupChain
  private let bytes: Int64

  init(_ chain: BackupChain, _ sizes: [String: Int64]) {
    self.chain = chain
    bytes = chain.files.reduce(0) { $0 + (sizes["\(chain.path)/\($1.name)"] ?? 0) }
  }

  private var revision: Int64 { chain.files.map(\.revision).max() ?? 0 }
  private var history: String { chain.label?.text ?? BackupTimeline.unknownName }

  /// `between A and B`, for each pair of spans.
  static func gaps(_ chain: BackupChain) -> [String] {
    zip(chain.spans, chain.spans.dropFirst()).map { "between \($0.upperBound.text) and \($1.lowerBound.text)" }
  }

  var text: String {
    let spans = chain.spans.map { "\($0.lowerBound.text) to \($0.upperBound.text)" }
    let restorable =
      spans.isEmpty ? "no snapshot yet, so nothing can be restored" : spans.joined(separator: ", ")
    let gaps = Self.gaps(chain).map { "\n  moments are missing \($0)" }.joined()
    return
      "\(chain.path): \(restorable); revision \(revision), \(chain.snapshots.count) snapshots, \(sizeText(bytes)), history \(history)\(gaps)"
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
    return JSONValue([
      "path": .string(chain.path), "moments": .array(moments), "revision": .integer(revision),
      "snapshots": .integer(chain.snapshots.count), "bytes": .integer(bytes), "history": .string(history),
    ])
  }
}
