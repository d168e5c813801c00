import EtcdBase
import EtcdConfig

/// Decides whether the configuration on disk can replace the one of a running program.
package struct ConfigurationChecks: Sendable {
  enum Verdict: Sendable {
    case valid(any ProgramSettings, warnings: [String])
    /// This release could not start with it. A later one might.
    case invalid(String)
    /// It would turn the process into a different server.
    case conflict(String)
  }

  struct Finding: Sendable {
    let verdict: Verdict
    /// The content that was checked, by its path. Empty without a configuration file.
    let files: [String: Bytes]
  }

  private let obstacles: @Sendable (any ProgramSettings) -> [String]
  private let conflict: @Sendable (any ProgramSettings, any ProgramSettings) -> String?

  /// - Parameter obstacles: the reasons why a start would fail, as `--check-config` prints them.
  package init(
    obstacles: @escaping @Sendable (any ProgramSettings) -> [String],
    conflict: @escaping @Sendable (_ running: any ProgramSettings, _ new: any ProgramSettings) -> String?
  ) {
    (self.obstacles, self.conflict) = (obstacles, conflict)
  }

  /// May block.
  func run(replacing running: any ProgramSettings) -> Finding {
    var input = ConfigInput.ofThisProcess()
    var files: [String: Bytes] = [:]
    if !running.configFile.isEmpty {
      let content = input.readFile(running.configFile)
      files[running.configFile] = try? content.get()
      input.readFile = { _ in content }
    }
    return Finding(verdict: verdict(on: input, replacing: running), files: files)
  }

  private func verdict(on input: ConfigInput, replacing running: any ProgramSettings) -> Verdict {
    do {
      let (new, warnings) = try configureAgain(input)
      if let reason = conflict(running, new) ?? running.omission(in: new) { return .conflict(reason) }
      // The file is not at fault for what the running settings share with it, such as a full disk.
      let found = obstacles(new)
      let added = found.isEmpty ? [] : Set(found).subtracting(obstacles(running)).sorted()
      guard added.isEmpty else { return .invalid(added.joined(separator: "; ")) }
      return .valid(new, warnings: warnings + found.map { "a restart would fail: \($0)" })
    } catch { return .invalid(error.text) }
  }
}
