import Foundation
import Testing

/// `make mutants` applies these patches, but takes long. So each change of the sources shows here whether they still fit.
@Suite struct MutationTests {
  @Test func `every mutation of the simulator fits the sources`() {
    let patches = Project.files.filter {
      $0.path.hasPrefix("Tests/Simulate/Mutations/") && $0.path.hasSuffix(".patch")
    }
    #expect(patches.count > 30)
    for patch in patches {
      for (path, before) in hunks(of: patch) {
        let target = Project.files.first { $0.path == path }
        #expect(target?.holds(before) == true, "\(patch.name) does not fit \(path)")
      }
    }
  }

  /// The lines that each part of a patch expects, and the file that has them.
  private func hunks(of patch: Project.File) -> [(path: String, before: String)] {
    var hunks: [(path: String, before: String)] = []
    var path = ""
    for line in patch.text.trimmingCharacters(in: .newlines).split(
      separator: "\n", omittingEmptySubsequences: false)
    {
      if line.hasPrefix("--- a/") {
        path = String(line.dropFirst(6))
      } else if line.hasPrefix("@@") {
        hunks.append((path, ""))
      } else if !hunks.isEmpty, !line.hasPrefix("+") {
        hunks[hunks.count - 1].before += line.dropFirst() + "\n"
      }
    }
    return hunks
  }
}
