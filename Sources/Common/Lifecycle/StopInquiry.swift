import CEtcdShim
import EtcdBase
import EtcdEvent
import EtcdPlatform
import Glibc

/// A member's side of `etcd can-stop`. It works as a reload does, with SIGUSR1 and a `ReloadRecord` of its own, so the caller needs no
/// endpoint and no credentials.
package final class StopInquiry {
  package typealias Answer = (isSafe: Bool, text: String)

  static let recordName: String = "etcd-can-stop"

  private let examine: (@escaping (Answer) -> Void) -> Void
  private var watch: SignalWatch?
  private let recordFile: Int32 = cshim_memory_file(recordName)
  private var record: ReloadRecord = ReloadRecord(programID: WallTime.now().nanoseconds) {
    didSet { record.write(to: recordFile) }
  }

  package init(_ loop: EventLoop, examine: @escaping (@escaping (Answer) -> Void) -> Void) {
    self.examine = examine
    watch = SignalWatch(loop, SIGUSR1) { [unowned self] in inquire() }
    record.write(to: recordFile)
  }

  deinit { close(recordFile) }

  private func inquire() {
    record.startedCount += 1
    examine { [weak self, number = record.startedCount] answer in
      guard var finished = self?.record, number > finished.finishedCount else { return }
      finished.finishedCount = number
      finished.hasFailed = !answer.isSafe
      finished.report = answer.text
      self?.record = finished
    }
  }
}
