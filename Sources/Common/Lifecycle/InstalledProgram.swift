import CEtcdShim
import EtcdBase
import EtcdEvent
import EtcdPlatform
import Glibc

/// Why an upgrade does not take place.
struct UpgradeRefusal: Error, CustomStringConvertible {
  let text: String
  var description: String { text }
  init(_ text: String) { self.text = text }
}

/// The binary that is now installed under the name with which this process was started.
package enum InstalledProgram {
  /// The configuration file as the current upgrade has read it. The check, the bridge and the next program all get this content, so an
  /// edit during the upgrade cannot break it. Only the main thread uses this.
  nonisolated(unsafe) static var pinnedFiles: [String: Bytes] = [:]

  package static var name: String { ProcessArguments.texts.first ?? "" }

  /// Replaces this program, and passes on the arguments, the kept sockets and the `PipedFiles`. Returns only on failure, with the error.
  /// After SIGTERM or SIGINT, the process ends instead.
  package static func execute() -> Int32 {
    ListeningSockets.prepareExec()
    if let piped = PipedFiles.export(pinning: pinnedFiles) {
      _ = fcntl(piped, F_SETFD, 0)
      setenv(PipedFiles.variable, String(piped), 1)
    }
    let arguments = execList(ProcessArguments.words)
    guard let program = arguments[0] else { return ENOENT }
    let stopSignal = cshim_stop_prepare_exec()
    if stopSignal != 0 { cshim_stop_exit(stopSignal) }
    defer { cshim_stop_at_once() }
    execvp(program, arguments)
    return errno
  }

  /// Starts the program as a child that shares the listening sockets.
  ///
  /// - Parameters:
  ///   - path: of a file to run instead of the installed one.
  ///   - standard: the child's standard input, output and error.
  ///   - named: further descriptors, by the variable that tells the child their number.
  static func spawn(
    _ arguments: [Bytes], path: String? = nil, standard: [Int32], named: [String: Int32] = [:],
    variables: [String: String] = [:],
    _ loop: EventLoop
  )
    throws(UpgradeRefusal) -> Supervisor
  {
    let (sockets, piped) = (ListeningSockets.all, PipedFiles.export(pinning: pinnedFiles))
    defer { _ = piped.map(close) }
    var (descriptors, named) = (standard + sockets, named)
    named[PipedFiles.variable] = piped
    // systemd accepts notifications only from the main process.
    var changes: [String: String?] = [
      "NOTIFY_SOCKET": nil, "LISTEN_PID": nil, "LISTEN_FDS": "\(sockets.count)",
    ]
    changes[ListeningSockets.parentVariable] = "\(getpid())"
    for (variable, value) in variables { changes[variable] = value }
    for (variable, descriptor) in named {
      changes[variable] = "\(descriptors.count)"
      descriptors.append(descriptor)
    }
    let program: Bytes = path?.bytes ?? ProcessArguments.words.first ?? []
    do throws(SpawnError) {
      return try Supervisor(
        [program] + arguments, .ownProgram, streams: descriptors.map { .shared($0) },
        variables: changes.mapValues { $0?.bytes }, on: loop)
    } catch { throw UpgradeRefusal("cannot run \(path ?? name): \(systemText(error.code))") }
  }

  /// Starts the program as a child, and calls `done` with the last lines of its output when it has exited.
  package static func run(
    _ arguments: [Bytes], path: String? = nil, variables: [String: String] = [:], _ loop: EventLoop,
    _ done: @escaping (_ failure: String?, _ output: [Substring], _ errors: [Substring]) -> Void
  ) throws -> Supervisor {
    let outputs = [cshim_memory_file("output"), cshim_memory_file("errors")]
    do {
      guard !outputs.contains(-1) else {
        throw UpgradeRefusal("cannot create a memory file: \(systemText(errno))")
      }
      let child = try spawn(
        arguments, path: path, standard: [STDIN_FILENO] + outputs, variables: variables, loop)
      child.onExit = { [unowned child] in done(child.end?.failure, takeLines(outputs[0]), takeLines(outputs[1]))
      }
      return child
    } catch {
      for output in outputs { close(output) }
      throw error
    }
  }

  private static func takeLines(_ file: Int32) -> [Substring] {
    defer { close(file) }
    lseek(file, max(0, lseek(file, 0, SEEK_END) - Limits.Upgrade.outputBytes), SEEK_SET)
    return String(utf8: BlockingIO.read(from: file, limit: Limits.Upgrade.outputBytes).bytes).split(
      separator: "\n")
  }
}
