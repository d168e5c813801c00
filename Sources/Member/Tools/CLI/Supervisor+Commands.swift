import EtcdBase
import EtcdConfig
import EtcdEvent
import Glibc

// The children of tools. A `Failure` has the reason in Go's words, and the exit code that a shell would report.
extension Supervisor {
  /// Starts a command that shares this process's output.
  package convenience init(
    command: [Argument], _ traits: ChildTraits, input: Stream = .null, variables: [String: Bytes?] = [:],
    on loop: EventLoop
  ) throws(Failure) {
    Output.flush()
    // A log whose reader has gone must not kill every later command with SIGPIPE.
    let outputs: [Stream] = [STDOUT_FILENO, STDERR_FILENO].map {
      traits.contains(.ownSession) && Daemon.hasNoReader($0) ? .null : .shared($0)
    }
    do throws(SpawnError) {
      try self.init(command.map(\.bytes), traits, streams: [input] + outputs, variables: variables, on: loop)
    } catch { throw error.failure(command[0].text) }
  }

  /// Runs a line with `/bin/sh`, without input and without our credentials. Whatever it has started is killed at the time limit, when it
  /// exits, and when the supervisor is released.
  package convenience init(shell line: Argument, timeLimit: TimeSpan, on loop: EventLoop) throws(Failure) {
    do throws(SpawnError) {
      try self.init(
        ["/bin/sh".bytes, "-c".bytes, line.bytes], .check, streams: [.null, .captured, .captured], on: loop)
    } catch { throw error.failure("/bin/sh") }
    limit(to: timeLimit)
  }

  /// Nil while the child runs.
  package var result: Result<Void, Failure>? {
    guard let end else { return nil }
    guard var text: String = end.failure else { return .success(()) }
    if case .signaled(let signal) = end { text = "signal: \(signalText(signal).lowercased())" }
    return .failure(Failure(ExitCode(rawValue: end.code), text))
  }

  /// The result with Go's exit codes, which do not tell the signal.
  package var resultAsInGo: Result<Void, Failure>? {
    guard case .signaled? = end else { return result }
    return result?.mapError { Failure(ExitCode(rawValue: 255), $0.text) }
  }

  /// The end of the captured output.
  package var outputText: String { trimmed(String(utf8: output)) }
}

extension SpawnError {
  fileprivate func failure(_ program: String) -> Failure {
    if code == ENOENT, !program.contains("/") {
      return Failure(.error, "exec: \(goQuoted(program)): executable file not found in $PATH")
    }
    return Failure(.error, "fork/exec \(program): \(systemText(code))")
  }
}
