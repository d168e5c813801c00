import EtcdBase
import EtcdEvent
import EtcdPlatform

/// Finds out whether an interactive shell started a process as a foreground job.
///
/// Such a shell gives each command a process group of its own, within the shell's session, and hands it the terminal. A script keeps its
/// commands in its own group, and a program that provides a pseudo-terminal makes the command a session leader. Scripts with `set -m` and
/// container init programs do use job control, so the parent's name and arguments are checked as well. When in doubt, as without `/proc`,
/// the answer is no: a question that nobody sees would block a program forever.
enum ShellJob {
  private static let shells: Set<String> = [
    "ash", "bash", "csh", "dash", "elvish", "fish", "ksh", "ksh93", "mksh", "nu", "sh", "tcsh", "yash", "zsh",
  ]
  /// Programs that run a typed command as another user.
  private static let wrappers: Set<String> = ["sudo", "doas"]
  /// Shell options whose value is the next argument.
  private static let optionsWithValue: Set<String> = ["--rcfile", "--init-file", "-o", "+o", "-O", "+O"]

  static func isTyped(_ id: Int32) -> Bool {
    guard var job = ProcessStatus(of: id) else { return false }
    // sudo may run the command on a new pseudo-terminal, below a second process of its own.
    for _ in 0..<2 {
      if let parent = ProcessStatus(of: job.parent), wrappers.contains(parent.name) { job = parent }
    }
    guard job.group == job.id, job.foregroundGroup == job.id, let shell = ProcessStatus(of: job.parent),
      shell.session == job.session, shells.contains(shell.name)
    else { return false }
    let words: [String] = contentsOfSystemFile("/proc/\(shell.id)/cmdline").split(separator: 0).map {
      String(utf8: $0)
    }
    return !words.isEmpty && isInteractive(shellArguments: words.dropFirst())
  }

  /// As POSIX defines it: a shell is interactive with `-i`, or if it has neither a command (`-c`) nor a script to run.
  private static func isInteractive(shellArguments: ArraySlice<String>) -> Bool {
    var rest: ArraySlice<String> = shellArguments
    while let word: String = rest.popFirst() {
      if optionsWithValue.contains(word) {
        rest = rest.dropFirst()
      } else if word.hasPrefix("--") {
        if word == "--interactive" { return true }
        if word.hasPrefix("--command") { return false }
      } else if !word.hasPrefix("-") {
        return false
      } else if word.contains("i") {
        return true
      }
    }
    return true
  }
}
