import Base

/// Where backups are kept: a directory or a bucket. Calls block their thread. Paths are relative to the target, with `/` between
/// their parts.
package protocol BackupTarget: AnyObject {
  /// For log lines and errors.
  var text: String { get }
  /// All files below a folder. An empty folder name lists everything. A missing folder has no files.
  func list(_ folder: String) throws(BackupError) -> [BackupObject]
  /// Writes a file as a whole: it appears once it is complete and durable, or not at all. `next` returns the content in pieces, and nil
  /// at its end.
  func write(_ path: String, _ next: () throws(BackupError) -> Bytes?) throws(BackupError)
  /// Passes the content on in pieces, as the target has it and not as a cache remembers it.
  func read(_ path: String, _ receive: (UnsafeRawBufferPointer) throws(BackupError) -> Void) throws(BackupError)
  func remove(_ path: String) throws(BackupError)
}

package struct BackupObject: Hashable, Sendable {
  package var path: String
  package var bytes: Int64
}
