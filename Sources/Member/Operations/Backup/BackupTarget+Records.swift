import EtcdBase
import EtcdPlatform

// Labels and checkpoints are small JSON files of the form `{"KIND": RECORD, "crc": CHECKSUM}`.

extension BackupTarget {
  func writeRecord(_ record: JSONValue, as kind: String, to path: String, stop: AtomicFlag) throws(BackupError)
  {
    let json: JSONValue = .object([.init(kind, record), .init("crc", .integer(checksum(record)))])
    var content: Bytes? = json.serialized() + "\n".bytes
    _ = try writeChecked(path, stop: stop) { content.take() }
  }

  func readRecord(_ kind: String, from path: String) throws(BackupError) -> JSONValue {
    var bytes: Bytes = []
    try read(path) { piece throws(BackupError) in
      guard bytes.count + piece.count <= Limits.Backup.labelBytes else {
        throw BackupError("the file is too long", kind: .damage)
      }
      bytes += piece
    }
    guard let json: JSONValue = try? JSONValue(parsing: bytes), let record: JSONValue = json[kind],
      json["crc"]?.uint64 == checksum(record)
    else { throw .damagedRecord }
    return record
  }

  private func checksum(_ record: JSONValue) -> UInt64 { UInt64(CRC32C.of(record.serialized())) }
}

extension BackupError {
  static let damagedRecord: BackupError = BackupError("the file is damaged", kind: .damage)
}
