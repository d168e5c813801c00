import EtcdBase
import EtcdWire

/// One event as a field of an etcdserverpb.WatchResponse, encoded directly from the stored records.
struct WatchEvent {
  private let isDelete: Bool
  private let record: Bytes
  /// Empty if there was none, or none is wanted.
  private let previous: Bytes

  init(_ change: Change, previous: Bytes = []) {
    (isDelete, record, self.previous) = (change.isDelete, change.record, previous)
  }

  /// With the record that the change replaced. Nil if that is compacted.
  init?(_ change: Change, _ previousRecord: (Change) -> Bytes?) {
    guard let previous: Bytes = change.isCreate ? [] : previousRecord(change) else { return nil }
    self.init(change, previous: previous)
  }

  var fieldSize: Int { 1 + WireSize.delimited(size) }

  private var size: Int {
    (isDelete ? 2 : 0) + 1 + WireSize.delimited(record.count)
      + (previous.isEmpty ? 0 : 1 + WireSize.delimited(previous.count))
  }

  func encode(to writer: inout WireWriter) {
    writer.byte(0x5a)
    writer.varint(UInt64(size))
    if isDelete {
      writer.byte(0x08)
      writer.byte(1)
    }
    writer.byte(0x12)
    writer.bytes(record)
    if !previous.isEmpty {
      writer.byte(0x1a)
      writer.bytes(previous)
    }
  }

  var encoded: Bytes { Bytes(encoding: fieldSize, encode) }
}
