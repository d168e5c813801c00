import EtcdBase

/// How a child process has ended.
package enum ChildEnd: Equatable, Sendable {
  case exited(Int32)
  case signaled(Int32)
  /// It was killed at this time limit.
  case timedOut(TimeSpan)

  /// From a status of waitpid(2).
  init(waitStatus status: Int32) {
    self = status & 0x7F == 0 ? .exited(status >> 8 & 0xFF) : .signaled(status & 0x7F)
  }

  /// The exit code that a shell would report. That of a time limit is the one of timeout(1).
  package var code: Int32 {
    switch self {
    case .exited(let code): code
    case .signaled(let signal): 128 + signal
    case .timedOut: 124
    }
  }

  /// Such as "exit status 1" or "signal 9". Nil if the child has succeeded.
  package var failure: String? {
    switch self {
    case .exited(0): nil
    case .exited(let code): "exit status \(code)"
    case .signaled(let signal): "signal \(signal)"
    case .timedOut(let limit): "did not finish within \(GoDuration.text(limit)), and was killed"
    }
  }
}
