import Base
import CShim
import Glibc
import Platform

/// Starts the program again in this process, so that `Bootstrap` repairs the data. Nothing in memory survives, whatever the damage did to it.
///
/// The reason travels in the environment, not in a file. So a bug that looks like damage on all members does not outlast their next start.
enum Restart {
  private static let reasonName: String = "MEMBER_DAMAGE"
  private static let countName: String = "MEMBER_REPAIRS"
  /// Read early: later the link may name a file that an upgrade has removed.
  private static let program: String? = ProcessArguments.programPath
  private static var count: Int { ProcessEnvironment[countName].flatMap { Int($0) } ?? 0 }

  /// Why the program was started again; nil after an ordinary start. Call it once, before the first thread starts.
  static func takeReason() -> String? {
    defer { unsetenv(reasonName) }
    return ProcessEnvironment[reasonName]
  }

  /// From now on damaged data leads to a restart instead of a crash. The store is mapped, so a damaged page may cause a memory fault.
  static func onDamage() {
    guard Base.onDamage == nil, let program, count < Limits.Repair.restarts else { return }
    Base.onDamage = { now(because: "the store is damaged: \($0)") }
    cshim_restart_after_fault(
      strdup(program), list(ProcessArguments.words),
      environment(reason: "a memory fault ended the member, as a damaged page of the store can cause"))
  }

  /// A member that was told to stop does not start again: its next start finds the damage. Call it once the loop handles signals.
  static func unlessStopped() { cshim_restart_unless_stopped() }

  /// Returns only if the program cannot be started, was too often, or is to stop.
  static func now(because reason: String) {
    guard let program, count < Limits.Repair.restarts else { return }
    cshim_restart(program, list(ProcessArguments.words), environment(reason: reason))
  }

  private static func environment(reason: String) -> UnsafeMutablePointer<UnsafeMutablePointer<CChar>?> {
    let others: [String] = ProcessEnvironment.entries.filter { !$0.hasPrefix(countName + "=") }
    return list((others + ["\(reasonName)=\(reason)", "\(countName)=\(count + 1)"]).map(\.bytes))
  }

  /// As `execve` takes it. It is never freed.
  private static func list(_ words: [Bytes]) -> UnsafeMutablePointer<UnsafeMutablePointer<CChar>?> {
    let list: UnsafeMutablePointer<UnsafeMutablePointer<CChar>?> = .allocate(capacity: words.count + 1)
    for (place, word) in words.enumerated() { list[place] = strdup(word.map { CChar(bitPattern: $0) } + [0]) }
    list[words.count] = nil
    return list
  }
}
