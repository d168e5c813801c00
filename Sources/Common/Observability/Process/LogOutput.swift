import EtcdBase
import Glibc

/// The reason why a log output could not be opened.
package struct LogSinkFailure: Error, Hashable, Sendable, CustomStringConvertible {
  package let text: String
  package var description: String { text }
}

/// A file, standard output or standard error, to which lines are appended. Any thread may write.
final class LogOutput: Sendable {
  static let standardError = LogOutput(STDERR_FILENO)
  static let standardOutput = LogOutput(STDOUT_FILENO)

  /// A path or `file://` URL; empty for the standard outputs.
  private let name: String
  private let descriptor: Int32

  private init(_ descriptor: Int32, name: String = "") {
    self.name = name
    self.descriptor = descriptor
  }

  /// - Parameter name: `stdout`, `stderr`, or a file.
  static func named(_ name: String) throws(LogSinkFailure) -> LogOutput {
    switch name {
    case "stdout": standardOutput
    case "stderr": standardError
    default: LogOutput(try open(name), name: name)
    }
  }

  deinit { if descriptor > STDERR_FILENO { close(descriptor) } }

  static func path(of name: String) -> String {
    name.hasPrefix("file://") ? String(name.dropFirst(7)) : name
  }

  /// Bytes in the file.
  var size: Int {
    var info = stat()
    return fstat(descriptor, &info) == 0 ? Int(info.st_size) : 0
  }

  /// Opens a file, or creates it with mode 0644.
  private static func open(_ name: String) throws(LogSinkFailure) -> Int32 {
    let path = path(of: name)
    let descriptor = Glibc.open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o644)
    if descriptor >= 0 { return descriptor }
    let reason = systemText(errno)
    throw LogSinkFailure(text: "couldn't open sink \(goQuoted(name)): open \(path): \(reason)")
  }

  /// Opens the file again under its name, for a tool that has renamed it. After an error the old file stays in use.
  func reopen() throws(LogSinkFailure) {
    if name.isEmpty { return }
    let fresh = try Self.open(name)
    // The number of the descriptor stays, so that other threads may write meanwhile.
    dup2(fresh, descriptor)
    _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
    close(fresh)
  }

  /// Writes in one system call, if the system accepts all of it.
  ///
  /// - Parameter waitMilliseconds: how long to wait for a full pipe that does not block; -1 for ever.
  /// - Returns: the number of written bytes, and the error that stopped it.
  @discardableResult
  func write(_ lines: Bytes, waitMilliseconds: Int32 = Limits.Input.logWaitMilliseconds) -> (
    count: Int, errno: Int32
  ) {
    lines.withUnsafeBytes { buffer in
      var written = 0
      while written < buffer.count {
        let rest = UnsafeRawBufferPointer(rebasing: buffer[written...])
        let count = Glibc.write(descriptor, rest.baseAddress, rest.count)
        if count >= 0 {
          written += count
        } else if errno == EAGAIN {
          var waiting = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
          guard poll(&waiting, 1, waitMilliseconds) > 0 else { return (written, EAGAIN) }
        } else if errno != EINTR {
          return (written, errno)
        }
      }
      return (written, 0)
    }
  }
}
