import EtcdBase
import EtcdConfig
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
    return try spawn(command, (own + environment).map(\.bytes)) {
      posix_spawnp(&$2, command[0].text, nil, nil, $0, $1)
    }
  }

  /// Runs a command as `launch` does, and waits for it.
  package static func run(_ command: [Argument], environment: [String]) throws(Failure) {
    let id: pid_t = try launch(command, environment: environment)
    var status: Int32 = 0
    while waitpid(id, &status, 0) != id {
      if errno != EINTR { throw Failure(.error, "wait: \(errno)") }
    }
    try result(ofStatus: status).get()
  }

  /// Words as C strings, with nil behind the last.
  typealias Words = [UnsafeMutablePointer<CChar>?]

  /// - Parameter start: starts the process, and returns 0 or the number of the error.
  static func spawn(
    _ command: [Argument], _ variables: [Bytes],
    start: (_ arguments: Words, _ environment: Words, inout pid_t) -> Int32
  ) throws(Failure) -> pid_t {
    Output.flush()
    let (arguments, environment) = (cStrings(command.map(\.bytes)), cStrings(variables))
    defer { for word in arguments + environment { free(word) } }
    let program: String = command[0].text
    var id: pid_t = 0
    let code: Int32 = start(arguments, environment, &id)
    if code == ENOENT, !program.contains("/") {
      throw Failure(.error, "exec: \(goQuoted(program)): executable file not found in $PATH")
    }
    guard code == 0 else { throw Failure(.error, "fork/exec \(program): \(systemText(code))") }
    return id
  }

  /// Interprets a status of `waitpid`.
  ///
  /// - Parameter signalCode: the exit code for a command that this signal has ended. The default is Go's.
  static func result(ofStatus status: Int32, signalCode: (Int32) -> Int32 = { _ in 255 }) -> Result<
    Void, Failure
  > {
    let (signal, code): (Int32, Int32) = (status & 0x7F, status >> 8 & 0xFF)
    if signal != 0 {
      return .failure(
        Failure(ExitCode(rawValue: signalCode(signal)), "signal: \(signalText(signal).lowercased())"))
    }
    return code == 0 ? .success(()) : .failure(Failure(ExitCode(rawValue: code), "exit status \(code)"))
  }

  /// The caller frees the copies.
  private static func cStrings(_ words: [Bytes]) -> Words {
    words.map { word in
      guard let copy = strdup(word.map { CChar(truncatingIfNeeded: $0) } + [0]) else {
        broken("no memory for a word of \(word.count) bytes")
      }
      return copy
    } + [nil]
  }
}
