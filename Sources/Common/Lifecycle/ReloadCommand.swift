import EtcdBase
import EtcdPlatform
import Glibc

/// `etcd reload PID`: sends SIGHUP, and waits for the result of a reload that began after the command did.
package struct ReloadCommand {
  private enum Status: Int32 { case succeeded, failed, badUsage, unconfirmed }
  private typealias Outcome = (status: Status, text: String)

  private static let usage: String = """
    Usage: etcd reload PID

    Make a running member or proxy reload its configuration and reopen its log
    files, and print the result. Run it as the user of that process, or as root.
    It waits for up to a minute, including for a start or an upgrade to finish.

    Exit status:
      0  reloaded; changes that need a restart are listed
      1  a file was rejected, or the reload could not be requested
      2  invalid arguments
      3  the reload was requested, but its result is unknown
    """

  private let id: pid_t
  private var previous: ReloadTarget?
  /// The record just before the signal was sent.
  private var requested: ReloadRecord?

  /// Takes the arguments after `reload`, prints the result, and returns the exit status.
  package static func run(_ arguments: [String]) -> Int32 {
    var outcome: Outcome = (arguments == ["--help"] || arguments == ["-h"] ? .succeeded : .badUsage, usage)
    // Zero and negative numbers would signal whole process groups.
    if arguments.count == 1, let id = pid_t(arguments[0]), id > 0 {
      var command = ReloadCommand(id: id)
      outcome = command.wait()
    }
    _ = BlockingIO.write(
      (outcome.text + "\n").bytes, to: outcome.status == .succeeded ? STDOUT_FILENO : STDERR_FILENO)
    return outcome.status.rawValue
  }

  private mutating func wait() -> Outcome {
    if let failure = send(0) { return failure }
    let deadline = ContinuousClock.now + .nanoseconds(Limits.Reload.timeout.nanoseconds)
    while ContinuousClock.now < deadline {
      if let outcome = poll() { return outcome }
      usleep(Limits.Reload.pollMicroseconds)
    }
    let time = GoDuration.text(Limits.Reload.timeout)
    return requested == nil
      ? (
        .failed, "process \(id) is still starting, upgrading or stopping after \(time); no reload was requested"
      )
      : (.unconfirmed, "process \(id) has not finished the reload after \(time); check its log for the result")
  }

  /// Nil while the command must keep waiting.
  private mutating func poll() -> Outcome? {
    guard let target = ReloadTarget(id), target.startTicks == (previous ?? target).startTicks else {
      return (.failed, "process \(id) has exited")
    }
    defer { previous = target }
    guard previous != nil || target.mayBeServer else {
      return (.failed, "process \(id) is not an etcd-swift member or proxy; no signal was sent")
    }
    guard target.handlesReload else { return nil }
    // A single reading may span an exec, and combine the old program's handlers with the new one's missing record.
    guard let path = target.recordPath else { return target == previous ? requestUnconfirmed() : nil }
    guard let record = ReloadRecord.read(from: path), record.isReady else { return nil }
    guard let requested, requested.programID == record.programID else {
      requested = record
      return send(SIGHUP)
    }
    guard record.finishedCount > requested.startedCount else { return nil }
    return (record.hasFailed ? .failed : .succeeded, record.report)
  }

  private func requestUnconfirmed() -> Outcome {
    let text =
      "sent SIGHUP to process \(id), but cannot read the result: this user may not read /proc/\(id)/fd. Check its log"
    return send(SIGHUP) ?? (.unconfirmed, text)
  }

  /// Nil on success.
  private func send(_ signal: Int32) -> Outcome? {
    kill(id, signal) == 0 ? nil : (.failed, "cannot signal process \(id): \(systemText(errno))")
  }
}
