import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdPlatform
import Glibc
import Synchronization

/// Writes lines to a file, a pipe or a terminal on a thread of its own. So a slow disk or reader never holds up the event loop.
///
/// At most `Limits.AccessLog.waitingBytes` wait. Further lines are lost and counted.
package final class LineWriter {
  private enum Task: Sendable {
    case write(Bytes)
    case reopen(Log)
  }

  private let loop: EventLoop
  /// The lines of this turn.
  private var batch = Bytes()
  private let tasks = Mailbox<Task>()
  private let progress = Progress()
  /// Lines for which there was no space.
  private var lostCount = 0
  private lazy var unownedSelf = UnownedReference(self)
  /// Made once: a closure per turn would cost an allocation.
  private lazy var postedFlush: () -> Void = { [unownedSelf] in unownedSelf.target?.flush() }

  /// Messages of the thread to the loop.
  private final class Progress: Sendable {
    /// Bytes given to the thread and not written yet.
    let waitingBytes = Atomic(0)
    /// Lines that the system did not accept, and its last error.
    let failedCount = Atomic(0)
    let error = Atomic<Int32>(0)
  }

  /// - Parameter name: `stdout`, `stderr` or a file, which is created or appended to.
  package init(_ name: String, _ loop: EventLoop) throws(LogSinkFailure) {
    self.loop = loop
    let output = try LogOutput.named(name)
    let (tasks, progress) = (tasks, progress)
    _ = Thread(name: "access-log") {
      while let taken = tasks.waitForAll() {
        for task in taken {
          switch task {
          case .write(let lines): Self.write(lines, to: output, progress)
          case .reopen(let log): Self.reopen(output, log)
          }
        }
      }
    }
  }

  deinit {
    unownedSelf.cut()
    tasks.close()
  }

  // MARK: On the loop

  package func write(_ line: Bytes) {
    let waiting = progress.waitingBytes.load(ordering: .relaxed) + batch.count
    guard waiting + line.count <= Limits.AccessLog.waitingBytes else { return lostCount += 1 }
    if batch.isEmpty { loop.post(postedFlush) }
    batch += line
  }

  private func flush() {
    guard !batch.isEmpty else { return }
    progress.waitingBytes.add(batch.count, ordering: .relaxed)
    tasks.post(.write(batch))
    batch = []
  }

  /// The lines lost since the last call; nil if there are none.
  package func takeLosses() -> (count: Int, reason: String)? {
    let failed = progress.failedCount.exchange(0, ordering: .acquiring)
    let count = lostCount + failed
    lostCount = 0
    if count == 0 { return nil }
    return (
      count, failed > 0 ? systemText(progress.error.load(ordering: .relaxed)) : "it is written too slowly"
    )
  }

  package func reopen(_ log: Log) {
    flush()
    tasks.post(.reopen(log))
  }

  /// Waits for the last lines, but not forever: nobody may read the pipe any more.
  package func close() {
    flush()
    tasks.close()
    let until = loop.clock + Limits.AccessLog.closeTime
    while progress.waitingBytes.load(ordering: .acquiring) > 0, loop.clock < until {
      System.sleep(for: .milliseconds(1))
    }
  }

  // MARK: On the thread

  private static func write(_ lines: Bytes, to output: LogOutput, _ progress: Progress) {
    let written = output.write(lines, waitMilliseconds: -1)
    if written.count < lines.count {
      progress.error.store(written.errno, ordering: .relaxed)
      progress.failedCount.add(lines[written.count...].count { $0 == 0x0A }, ordering: .releasing)
      // The next line must not continue one that was cut off.
      if written.count > 0, lines[written.count - 1] != 0x0A { output.write([0x0A]) }
    }
    progress.waitingBytes.subtract(lines.count, ordering: .releasing)
  }

  private static func reopen(_ output: LogOutput, _ log: Log) {
    do throws(LogSinkFailure) { try output.reopen() } catch {
      log(.warning, "the access log stays in its present file: \(error.text)")
    }
  }
}
