import EtcdBase
import EtcdPlatform

/// Spaces out the attempts at a large upload that keeps failing.
///
/// A member retries failed work every `Limits.Backup.retryTime`, so that it soon notices the end of an outage. That is too often for a
/// target that takes gigabytes and then rejects them.
final class UploadBackoff {
  private var backoff: Backoff
  private var failure: (error: BackupError, retry: Instant)?
  private let clock: () -> Instant

  init(upTo limit: TimeSpan, clock: @escaping () -> Instant = { System.now }) {
    backoff = Backoff(from: Limits.Backup.retryTime, upTo: limit)
    self.clock = clock
  }

  /// Runs the upload if it is due, and otherwise throws the error of the last attempt.
  func attempt(_ upload: () throws(BackupError) -> WrittenFile) throws(BackupError) -> WrittenFile {
    // The first delay is the member's own.
    if let failure, backoff.attempts > 1, clock() < failure.retry { throw failure.error }
    do throws(BackupError) {
      let written: WrittenFile = try upload()
      backoff.reset()
      return written
    } catch {
      failure = (error, clock() + backoff.next())
      throw error
    }
  }
}
