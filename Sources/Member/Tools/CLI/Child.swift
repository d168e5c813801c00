import EtcdBase
import EtcdConfig
import EtcdEvent
import Glibc

/// Runs other programs. They share this process's output and its variables.
///
/// A `Failure` has the reason in Go's words, and the exit code that tells it to a caller.
package enum Child {
  /// Starts a command without waiting for it. `environment` has `NAME=value`, and replaces variables of this process.
  @discardableResult
  package static func launch(_ command: [Argument], environment: [String]) throws(Failure) -> pid_t {
    let names: [Substring] = environment.map { $0.prefix { $0 != "=" } }
    let own: [String] = Environment.ofThisProcess().filter { !names.contains($0.name[...]) }.map {
      "\($0.name)=\($0.value)"
    }
    return try spawn(command, (own + environment).map(\.bytes), hasInput: true)
  }

  /// Runs a command as `launch` does, and waits for it.
  package static func run(_ command: [Argument], environment: [String]) throws(Failure) {
    try wait(for: launch(command, environment: environment), on: nil)
  }

  /// Runs a command without input while the event loop continues. Variables that this process already has keep their values.
  package static func run(
    _ command: [Argument], on loop: EventLoop, environment: [(name: String, value: Bytes)]
  ) throws(Failure) {
    // Watch before the start, so that no exit is missed.
    let watch: SignalWatch = SignalWatch(loop, SIGCHLD) {}
    defer { withExtendedLifetime(watch) {} }
    let own: [(name: String, value: Bytes)] = Environment.ofThisProcess().map { ($0.name, $0.value.bytes) }
    let missing: [(name: String, value: Bytes)] = environment.filter { extra in
      !own.contains { $0.name == extra.name }
    }
    let variables: [Bytes] = (missing + own).map { "\($0.name)=".bytes + $0.value }
    try wait(for: spawn(command, variables, hasInput: false), on: loop)
  }

  private static func spawn(_ command: [Argument], _ variables: [Bytes], hasInput: Bool) throws(Failure)
    -> pid_t
  {
    Output.flush()
    var actions: posix_spawn_file_actions_t = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&actions)
    defer { posix_spawn_file_actions_destroy(&actions) }
    if !hasInput { posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0) }
    let (arguments, environment) = (cStrings(command.map(\.bytes)), cStrings(variables))
    defer { for word in arguments + environment { free(word) } }
    let program: String = command[0].text
    var id: pid_t = 0
    let code: Int32 = posix_spawnp(&id, program, &actions, nil, arguments, environment)
    if code == ENOENT, !program.contains("/") {
      throw Failure(.error, "exec: \(goQuoted(program)): executable file not found in $PATH")
    }
    guard code == 0 else { throw Failure(.error, "fork/exec \(program): \(systemText(code))") }
    return id
  }

  /// Blocks, or runs `loop` meanwhile. Throws unless the command succeeds.
  private static func wait(for id: pid_t, on loop: EventLoop?) throws(Failure) {
    var status: Int32 = 0
    while case let found = waitpid(id, &status, loop == nil ? 0 : WNOHANG), found != id {
      if found < 0, errno != EINTR { throw Failure(.error, "wait: \(errno)") }
      loop?.turn(waits: true)
    }
    let (signal, code): (Int32, Int32) = (status & 0x7F, status >> 8 & 0xFF)
    // As Go: the exit code is 255 if a signal ended the command.
    if signal != 0 {
      throw Failure(ExitCode(rawValue: 255), "signal: \(signalText(signal).lowercased())")
    }
    if code != 0 { throw Failure(ExitCode(rawValue: code), "exit status \(code)") }
  }

  /// Copies, with nil behind the last. The caller frees them.
  private static func cStrings(_ words: [Bytes]) -> [UnsafeMutablePointer<CChar>?] {
    words.map { word in
      guard let copy = strdup(word.map { CChar(truncatingIfNeeded: $0) } + [0]) else {
        broken("no memory for a word of \(word.count) bytes")
      }
      return copy
    } + [nil]
  }
}
