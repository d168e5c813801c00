import EtcdGolden
import Glibc
import Testing

/// The test scripts of Go's raft, from the source of Go etcd 3.4. `make unit` sets GO_SOURCE.
enum GoScripts {
  static let root = (getenv("GO_SOURCE").map { String(cString: $0) } ?? "") + "/raft"

  /// Without the source, the tests are reported as skipped.
  static var installed: ConditionTrait {
    .enabled(if: Transcript.files(in: root) != nil, "GO_SOURCE does not name the source of etcd 3.4")
  }

  /// The scripts of a folder. If there are none, the folder itself: that fails, where no arguments would pass.
  static func paths(in folder: String) -> [String] {
    let files = Transcript.files(in: "\(root)/\(folder)") ?? []
    return files.isEmpty ? ["\(root)/\(folder)"] : files.map { "\(root)/\(folder)/\($0)" }
  }

  /// Runs one script and fails at the first difference.
  static func run(_ path: String, _ handle: (TranscriptStep) -> String) {
    guard let text = Transcript.text(of: path), let steps = Transcript.parse(text), !steps.isEmpty else {
      Issue.record("\(path) cannot be read as a transcript")
      return
    }
    if let difference = Transcript.run(steps, handle) { Issue.record("\(path) \(difference)") }
  }
}
