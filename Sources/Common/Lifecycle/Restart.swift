import CEtcdShim
import EtcdBase
import EtcdEvent
import EtcdPlatform
import EtcdTelemetry
import Glibc

/// Starts the program again in this process, so that `Bootstrap` repairs the data. Nothing in memory survives, whatever the damage did to it.
///
/// The next program starts as this one did. It has the same arguments, the descriptors that this one inherited (such as systemd's listening
/// sockets), and the content of files that came from pipes. It also is the same version: the program's file stays open, so a package upgrade
/// that has replaced or removed it does not take effect in the middle of a repair.
///
/// The reason travels in the environment, not in a file. So a bug that looks like damage on all members does not outlast their next start.
package enum Restart {
  /// Why the previous program of this process ended.
  package enum Reason: Equatable {
    /// The code found stored data that breaks a rule.
    case damage(String)
    /// A memory fault or an abort, which either a damaged page or a bug can cause.
    case crash(signal: Int32)

    package var damage: String? { if case .damage(let text) = self { text } else { nil } }

    /// For the log.
    package var text: String {
      switch self {
      case .damage(let text): text
      case .crash(let signal):
        "the member crashed with signal \(signal) (\(signalText(signal)))"
      }
    }

    init?(damage: String?, crash: String?) {
      if let signal: Int32 = crash.flatMap({ Int32($0) }) {
        self = .crash(signal: signal)
      } else if let damage {
        self = .damage(damage)
      } else {
        return nil
      }
    }
  }

  /// Repairs in one run of the program. More point to a broken disk or to a bug, and the member ends at the next damage.
  private static let mostRepairs: Int = 20
  private static let damageName: String = "MEMBER_DAMAGE"
  private static let crashName: String = "MEMBER_CRASH"
  private static let countName: String = "MEMBER_REPAIRS"
  private static let programName: String = "MEMBER_PROGRAM_FD"
  private static var count: Int { ProcessEnvironment[countName].flatMap { Int($0) } ?? 0 }

  /// The descriptor of the program's file; nil if it cannot be opened. Set by `takeReason`, before any thread can use it.
  private nonisolated(unsafe) static var program: Int32?

  /// The environment of the next program, without the reason. It is made on first use, when the member has read all its files.
  private static let environment: [String] = {
    var added: [String] = ["\(countName)=\(count + 1)", "\(programName)=\(program ?? -1)"]
    if let piped: Int32 = PipedFiles.export() {
      cshim_restart_keep(piped)
      added.append("\(PipedFiles.variable)=\(piped)")
    }
    return ProcessEnvironment.entries.filter { !$0.hasPrefix(countName + "=") } + added
  }()

  /// Returns why the program was started again, or nil after an ordinary start, and records what the next restart needs. Call it once,
  /// before any thread but the log's starts, and before the store is opened.
  package static func takeReason() -> Reason? {
    defer { for name in [damageName, crashName, programName] { unsetenv(name) } }
    let reason: Reason? = Reason(damage: ProcessEnvironment[damageName], crash: ProcessEnvironment[crashName])
    let passed: Int32? = reason == nil ? nil : ProcessEnvironment[programName].flatMap { Int32($0) }
    if passed != nil { restoreProcessName() }
    let descriptor: Int32 = cshim_restart_prepare(
      passed ?? -1, ProcessArguments.programPath.flatMap { strdup($0) }, execList(ProcessArguments.words))
    program = descriptor < 0 ? nil : descriptor
    for inherited in openDescriptors() where fcntl(inherited, F_GETFD) == 0 { cshim_restart_keep(inherited) }
    ListeningSockets.holdInherited()
    return reason
  }

  /// From now on damaged data leads to a restart instead of a crash. The store is mapped, so a damaged page may cause a memory fault.
  package static func onDamage() {
    guard EtcdRuntime.onDamage == nil, isPossible else { return }
    let list: ExecList = execList((["\(crashName)=00"] + environment).map(\.bytes))
    EtcdRuntime.onDamage = { now(because: "the store is damaged: \($0)") }
    cshim_restart_after_crash(list, list[0]?.advanced(by: crashName.utf8.count + 1))
  }

  /// Returns only if the program cannot be started, or was too often. A member that was told to stop exits instead: its next start finds
  /// the damage.
  package static func now(because reason: String) {
    LogRelay.shared.flush()
    if isPossible { cshim_restart(execList((["\(damageName)=\(reason)"] + environment).map(\.bytes))) }
  }

  private static var isPossible: Bool { program != nil && count < mostRepairs }

  /// Before Linux 6.14, a program that is executed by descriptor has that number as its name, so `ps` and the journal would not find it.
  private static func restoreProcessName() {
    guard let name: Substring = ProcessArguments.texts.first?.split(separator: "/").last else { return }
    cshim_name_process(String(name))
  }
}
