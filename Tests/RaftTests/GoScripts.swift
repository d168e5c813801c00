import EtcdGolden
import Testing

/// The test scripts of Go's raft, installed by the package `golang-etcd-server-dev`.
enum GoScripts {
  static let root = "/usr/share/gocode/src/go.etcd.io/etcd/raft"

  /// Without the package, the tests are reported as skipped.
  static var installed: ConditionTrait {
    .enabled(if: Transcript.files(in: root) != nil, "golang-etcd-server-dev is not installed")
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
