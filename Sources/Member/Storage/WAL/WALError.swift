import EtcdDisk

/// Why the log cannot be used. The texts begin with etcd's words, then say where and what to do.
package enum WALError: Error, Equatable, Sendable, CustomStringConvertible {
  case disk(DiskError)
  /// No file has the entries behind the requested snapshot, or one in the sequence is missing.
  case fileNotFound(directory: String)
  /// The directory already has a log.
  case exists(directory: String)
  /// The bytes are not what was written: a flipped bit, a foreign file, an unknown type of record.
  case damaged(WALDamage, path: String, offset: Int)
  /// The record is larger than `Limits.WAL.recordBytes`, so it could not be read back.
  case recordTooLarge(bytes: Int)
  /// An earlier write or sync failed. The content of the disk is unknown until the log is opened again.
  case unusable
  /// Only of a backup's entries: the write-ahead log has etcd's format.
  case laterRelease(LaterRelease)

  /// The disk is full, and the same records can be written later.
  package var isNoSpace: Bool {
    if case .disk(let error) = self { error.isNoSpace && error.operation == .write } else { false }
  }

  /// The damage alone, for files that are not a member's log.
  package var fault: String {
    if case .damaged(let damage, _, let offset) = self {
      "\(damage.rawValue) at offset \(offset)"
    } else {
      description
    }
  }

  package var description: String {
    switch self {
    case .disk(let error): "wal: \(error)"
    case .laterRelease(let file): file.description
    case .fileNotFound(let directory): "wal: file not found (in \(directory))"
    case .exists(let directory): "wal: \(directory) already holds a log"
    case .damaged(let damage, let path, let offset):
      "\(damage.rawValue) at offset \(offset) of \(path): this member's log is damaged, and may lack acknowledged writes"
    case .recordTooLarge(let bytes):
      "wal: max entry size limit exceeded: a record of \(bytes) bytes cannot be read back"
    case .unusable: "wal: unusable after a failed write; the member must be started again"
    }
  }
}

/// The damage of a record, in the words of etcd 3.4.
package enum WALDamage: String, Sendable {
  case checksum = "walpb: crc mismatch"
  case chain = "wal: crc mismatch"
  case undecodable = "wal: undecodable record"
  case oversized = "wal: max entry size limit exceeded"
  case gap = "wal: slice bounds out of range"
  case metadata = "wal: conflicting metadata found"
  case noMetadata = "wal: no metadata found"
  case snapshotTerm = "wal: snapshot mismatch"
  case unknownKind = "wal: unexpected block type"
  /// A file ends inside a record, but it is not the last one.
  case shortFile = "unexpected EOF"
  /// Records that were durable are gone: the file was truncated, or a part of it reads as zeros. Go etcd takes that for the end.
  case lostRecords = "wal: durable records are missing"
}

/// Converts errors of disk calls to the log's.
func onDisk<Result>(_ body: () throws(DiskError) -> Result) throws(WALError) -> Result {
  do throws(DiskError) { return try body() } catch { throw .disk(error) }
}
