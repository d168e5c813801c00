import EtcdPlatform
import Glibc

/// Reports the fsyncs that one thread completes, whichever code makes them. A task may need several in a row, and a slow disk would
/// otherwise look like one that hangs.
///
/// A report is delayed until the next fsync begins, so the usual write with its single fsync costs no extra message.
package final class SyncProgress {
  private let report: () -> Void
  private var isReportDue: Bool = false

  package init(report: @escaping () -> Void) { self.report = report }

  /// Observes the fsyncs of the calling thread while `work` runs.
  package func observe(_ work: () -> Bool) -> Bool {
    System.current.threadPointer = Unmanaged.passUnretained(self).toOpaque()
    defer {
      System.current.threadPointer = nil
      reportIfDue()
    }
    return work()
  }

  /// Another report has covered the last fsync.
  package func wasReported() { isReportDue = false }

  /// A `Disk` calls this before each fsync.
  package static func willSync() {
    guard let pointer = System.current.threadPointer else { return }
    let progress = Unmanaged<SyncProgress>.fromOpaque(pointer).takeUnretainedValue()
    progress.reportIfDue()
    progress.isReportDue = true
  }

  private func reportIfDue() { if exchange(&isReportDue, with: false) { report() } }
}
