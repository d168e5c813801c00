// Backup: what a member writes to `--backup-dir` by itself, and how a moment is found there again.
//
// A backup consists of snapshots, as `etcdctl snapshot save` makes them, and of the entries between them, with the times at which
// they were applied. `BackupChain` knows what belongs together, `BackupSpool` writes the entries to the member's own disk,
// `BackupUploader` takes them and the snapshots to a `BackupTarget`: a directory or a bucket.
//
// It may import Base, Platform, Wire, Storage and Fetch. It has no threads of its own and reads no clock: `Server` runs it on two
// threads, and passes the time.

/// Why a backup could not be written or read. The text says what to do.
package struct BackupError: Error, Equatable, Sendable, CustomStringConvertible {
  package var description: String
  package init(_ description: String) { self.description = description }
}
