import EtcdBase
import EtcdDisk
import EtcdWire

extension AppliedLogHead {
  /// Reads only the head of a file that `AppliedLogWriter` wrote, which follows one checksum record. Nil if it is damaged.
  package static func read(from file: any DiskFile) -> AppliedLogHead? {
    withExtendedLifetime(WALReader([file])) { reader in
      guard case .record? = try? reader.next(), case .record(let record)? = try? reader.next(),
        record.kind == WALRecordKind.metadata.rawValue
      else { return nil }
      return try? AppliedLogHead(decoding: record.data.span)
    }
  }
}
