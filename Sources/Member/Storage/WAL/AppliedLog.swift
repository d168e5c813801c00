import EtcdBase
import EtcdDisk
import EtcdWire

// The log of a backup: applied entries, with the times at which they were applied. Entries have no times of their own.
//
// The records are those of the write-ahead log, with the same chained checksum, and marks between them. A file begins with a
// checksum and the metadata, so it can be read by itself.

/// Stands before the entries that a member applied together. A mark that no entry follows is a proof instead: no later entry was
/// acknowledged before its time.
package struct AppliedMark: Hashable, Sendable {
  /// Nanoseconds since 1970, by the clock of the member. Never less than that of earlier entries, except in a proof.
  package var wall: Int64
  /// Revision of the key space after these entries.
  package var revision: Int64

  package init(wall: Int64, revision: Int64) {
    self.wall = wall
    self.revision = revision
  }

  fileprivate var encoded: Bytes {
    withUnsafeBytes(of: wall.littleEndian) { Bytes($0) }
      + withUnsafeBytes(of: revision.littleEndian) { Bytes($0) }
  }

  fileprivate init?(_ bytes: UnsafeRawBufferPointer) {
    guard bytes.count == 16 else { return nil }
    wall = Int64(littleEndian: bytes.loadUnaligned(as: Int64.self))
    revision = Int64(littleEndian: bytes.loadUnaligned(fromByteOffset: 8, as: Int64.self))
  }
}

/// Encodes the records of one file.
package struct AppliedLogWriter: ~Copyable {
  private var encoder = WALEncoder(checksum: 0)

  /// Begins with the head of the file.
  package init(metadata: WALMetadata) {
    encoder.addChecksum()
    let head: AppliedLogHead = AppliedLogHead(
      nodeID: metadata.nodeID, clusterID: metadata.clusterID, version: DiskFormat.appliedLog.version)
    encoder.add(.metadata, bytes: head.encoded())
  }

  package mutating func add(_ mark: AppliedMark) { encoder.add(.mark, bytes: mark.encoded) }
  package mutating func add(_ entry: Entry) { encoder.add(.entry, entry) }

  /// The encoded records, valid until the next call.
  package var bytes: UnsafeRawBufferPointer { encoder.framed }
  /// Drops the encoded records once they are written.
  package mutating func clear() { encoder.clear() }
}

/// Reads such a file, and notices every changed byte.
package final class AppliedLogReader {
  package enum Record {
    case mark(AppliedMark)
    case entry(Entry)
  }

  private let reader: WALReader
  /// The file ends inside a record: the process or the machine stopped while it was written.
  package private(set) var isTorn = false

  /// Kinds of the records with which a file begins.
  private var head = [WALRecordKind.metadata, .checksum]

  /// `file` must stay open while the reader is used.
  package init(_ file: any DiskFile) { reader = WALReader([file]) }

  /// Behind the last record that was read.
  package var offset: Int { reader.offset }

  private func checkVersion(_ data: UnsafeRawBufferPointer) throws(WALError) {
    guard let head = try? AppliedLogHead(decoding: data.span) else { throw reader.damaged(.undecodable) }
    do throws(LaterRelease) { try DiskFormat.appliedLog.check(head.version, reader.path) } catch {
      throw .laterRelease(error)
    }
  }

  /// Nil at the end of the file, or where it is torn.
  package func next() throws(WALError) -> Record? {
    while true {
      switch try reader.next() {
      case .end: return nil
      case .torn:
        isTorn = true
        return nil
      case .record(let record):
        guard record.isClean else { throw reader.damaged(.undecodable) }
        let kind = WALRecordKind(rawValue: record.kind)
        if let wanted = head.popLast() {
          guard kind == wanted else { throw reader.damaged(.unknownKind) }
          if kind == .metadata { try checkVersion(record.data) }
          continue
        }
        switch kind {
        case .mark:
          guard let mark = AppliedMark(record.data) else { throw reader.damaged(.undecodable) }
          return .mark(mark)
        case .entry:
          do throws(DecodeError) { return .entry(try Entry(decoding: record.data.span)) } catch {
            throw reader.damaged(.undecodable)
          }
        default: throw reader.damaged(.unknownKind)
        }
      }
    }
  }
}
