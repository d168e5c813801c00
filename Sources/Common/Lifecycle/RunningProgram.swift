import CEtcdShim
import EtcdBase
import EtcdEvent
import EtcdPlatform
import EtcdTelemetry
import Glibc

/// The file of the program that is running, which every stage of a member executes again.
///
/// The file stays open, so a package upgrade that has replaced or removed it does not take effect in the middle of a repair or a restore.
/// Only an `Upgrade` runs the `InstalledProgram`. The next stage has the same arguments, and the content of files that came from pipes.
package enum RunningProgram {
  package static let stageVariable: String = "MEMBER_JOIN_STAGE"
  /// After a crash, the number of the signal replaces the first occurrence of this.
  package static let signalMark: String = "##"
  private static let fileVariable: String = "MEMBER_PROGRAM_FD"

  /// Negative if the file cannot be opened, and in the simulator. Only the main thread sets it, while no other can execute the program.
  private nonisolated(unsafe) static var descriptor: Int32 = -1

  /// It is made before a fault needs it, when the member has read all its files.
  private static let environmentAfterFault: [String] = environment()

  /// Call it before any thread starts.
  static func adopt() {
    let passed: Int32? = ProcessEnvironment[fileVariable].flatMap { Int32($0) }
    unsetenv(fileVariable)
    // Otherwise `ps` and the journal would show the name by which a replaced file was executed.
    if passed != nil, let name = ProcessArguments.texts.first?.split(separator: "/").last {
      cshim_name_process(String(name))
    }
    prepare(file: passed ?? -1)
  }

  /// For a child process, which cannot be started from a descriptor.
  package static func path() throws -> String {
    let path = String(cString: cshim_restart_path())
    if access(path, X_OK) == 0 { return path }
    throw UpgradeRefusal(
      "the program's file has been replaced, and without /proc the running one cannot be started. Restart this member first"
    )
  }

  /// Ends a stage in order. The next one gets the kept sockets, and `stageVariable` as it is set. Returns only on failure.
  package static func executeNextStage() {
    // The sockets get the lowest numbers.
    let file = fcntl(descriptor, F_DUPFD_CLOEXEC, 3 + Int32(ListeningSockets.all.count))
    ListeningSockets.prepareExec()
    prepare(file: file)
    execute(stage: ProcessEnvironment[stageVariable] ?? "", environment())
  }

  /// Ends a stage at once, on any thread. The next one gets the descriptors that this one inherited, such as systemd's sockets. Returns
  /// only on failure. A process that was told to stop exits instead.
  package static func execute(stage: String) {
    if descriptor >= 0 { execute(stage: stage, environmentAfterFault) }
  }

  /// From now on, a memory fault or an abort executes the given stage, and data that breaks a rule calls `onDamage`.
  package static func executeOnFault(afterCrash stage: String, onDamage: @escaping @Sendable (String) -> Void) {
    guard EtcdRuntime.onDamage == nil, descriptor >= 0 else { return }
    let entry: Bytes = "\(stageVariable)=\(stage)".bytes
    guard let mark = entry.firstRange(of: signalMark.bytes) else {
      broken("a crash has no place for its signal")
    }
    let list: ExecList = execList([entry] + environmentAfterFault.map(\.bytes))
    EtcdRuntime.onDamage = onDamage
    cshim_restart_after_crash(list, list[0]?.advanced(by: mark.lowerBound))
  }

  private static func execute(stage: String, _ environment: [String]) {
    LogRelay.shared.flush()
    cshim_restart(execList((["\(stageVariable)=\(stage)"] + environment).map(\.bytes)))
  }

  /// Records the file and the descriptors that an exec would keep now.
  private static func prepare(file: Int32) {
    descriptor = cshim_restart_prepare(
      file, ProcessArguments.programPath.flatMap { strdup($0) }, execList(ProcessArguments.words))
    for inherited in openDescriptors() where fcntl(inherited, F_GETFD) == 0 { cshim_restart_keep(inherited) }
  }

  private static func environment() -> [String] {
    var entries: [String] = ProcessEnvironment.entries.filter { !$0.hasPrefix(stageVariable + "=") }
    if let piped: Int32 = PipedFiles.export() {
      cshim_restart_keep(piped)
      entries.append("\(PipedFiles.variable)=\(piped)")
    }
    return entries + ["\(fileVariable)=\(descriptor)"]
  }
}
