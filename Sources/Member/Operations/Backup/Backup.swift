// Backup: what a member writes to `--backup-dir` by itself, and how a moment is found there again.
//
// A backup consists of snapshots, as `etcdctl snapshot save` makes them, and of the entries between them, with the times at which
// they were applied. `BackupChain` knows what belongs together, `BackupSpool` writes the entries to the member's own disk,
// `BackupUploader` takes them and the snapshots to a `BackupTarget`: a directory or a bucket. `BackupCleaner` removes and merges old
// files there, and `BackupReader` reads them for a restore.
//
// A `BackupLabel` names the history of each chain. `BackupCatalog` chooses among the histories in a location, `BackupLineage` finds the
// timeline of a moment, `TimeLookup` its last entry, and `RestorePlanner` its files.
//
// `BackupAudit` checks that the target still has what was written, and `BackupStatus` is what the member reports of that. A
// `BackupCheckpoint` lets `backup verify` compare a restore with the live store. `EncryptingTarget` encrypts all files.
//
// It never uses the event loop: a member runs it on the three threads of `BackupThreads`, and the tools call it directly.

import EtcdBase
import EtcdPlatform
import Glibc

/// Why a backup could not be written or read. The text says what to do.
package struct BackupError: Error, Equatable, Sendable, CustomStringConvertible {
  package enum Kind: Sendable {
    /// A file was read, and its content is wrong.
    case damage
    /// A file needs a key that is not there, or is not encrypted although there is a key.
    case key
    case other
  }

  package var description: String
  package var kind: Kind

  package init(_ description: String, kind: Kind = .other) {
    self.description = description
    self.kind = kind
  }

  static let stopped: BackupError = BackupError("the member stops")
}

/// Sleeps, unless the member stops.
func pause(_ time: TimeSpan, stop: AtomicFlag?) throws(BackupError) {
  for _ in stride(from: 0, to: time.nanoseconds, by: Int(Limits.Backup.stopCheckTime.nanoseconds)) {
    if stop?.isRaised == true { throw .stopped }
    System.sleep(for: Limits.Backup.stopCheckTime)
  }
}
