import EtcdBase
import EtcdPlatform
import Glibc

/// `etcd can-stop PID`: has a member examine its cluster, until it can be stopped or the time is over.
package enum StopInquiryCommand {
  private enum Status: Int32 { case safe, notSafe, badUsage, cannotAsk }
  private typealias Outcome = (status: Status, text: String)

  private static let usage: String = """
    Usage: etcd can-stop PID

    Ask a running member whether its cluster keeps working without it, as
    `etcdctl member can-stop --allow-outage --wait 15s` does. It needs no endpoint
    and no credentials. Run it as the user of that process, or as root.

    Exit status:
      0  the member can be stopped
      1  it cannot, or it could not find out
      2  invalid arguments
      3  the process cannot be asked
    """

  /// Takes the arguments after `can-stop`, prints the result, and returns the exit status.
  package static func run(_ arguments: [String]) -> Int32 {
    var outcome: Outcome = (arguments == ["--help"] || arguments == ["-h"] ? .safe : .badUsage, usage)
    if arguments.count == 1, let id = pid_t(arguments[0]), id > 0 { outcome = ask(id) }
    _ = BlockingIO.write(
      (outcome.text + "\n").bytes, to: outcome.status == .safe ? STDOUT_FILENO : STDERR_FILENO)
    return outcome.status.rawValue
  }

  private static func ask(_ id: pid_t) -> Outcome {
    guard let path = ReloadTarget(id, recordName: StopInquiry.recordName)?.recordPath else {
      return (
        .cannotAsk,
        "process \(id) is not a running member, or this user may not read /proc/\(id)/fd"
      )
    }
    let deadline = ContinuousClock.now + .nanoseconds(Limits.StopInquiry.timeout.nanoseconds)
    var refusal: String = "process \(id) has not answered"
    // The record just before the last signal.
    var asked: ReloadRecord?
    while ContinuousClock.now < deadline {
      usleep(Limits.StopInquiry.pollMicroseconds)
      guard let record = ReloadRecord.read(from: path) else { continue }
      if let asked, asked.programID == record.programID {
        guard record.finishedCount > asked.startedCount else { continue }
        guard record.hasFailed else { return (.safe, record.report) }
        refusal = record.report
      }
      asked = record
      guard kill(id, SIGUSR1) == 0 else {
        return (.cannotAsk, "cannot signal process \(id): \(systemText(errno))")
      }
    }
    return (.notSafe, refusal)
  }
}
