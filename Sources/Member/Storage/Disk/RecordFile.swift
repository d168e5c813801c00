import EtcdBase

/// A small file that holds one JSON value, and is replaced atomically.
package struct RecordFile {
  package enum Format {
    /// `{"record":VALUE,"crc":CRC32C}`. Use it for new files.
    case checksummed
    /// For files that every release has written without a checksum.
    case plain
  }

  private let disk: any Disk
  private let directory: String
  private let format: Format
  package let path: String

  package init(_ disk: any Disk, in directory: String, _ name: String, format: Format = .checksummed) {
    (self.disk, self.directory, self.format, path) = (disk, directory, format, directory + "/" + name)
  }

  package func exists() throws(DiskError) -> Bool { try disk.exists(path) }

  /// Nil if the file is missing or damaged.
  package func read() -> JSONValue? {
    guard let json = try? JSONValue(parsing: disk.contents(of: path)) else { return nil }
    guard format == .checksummed else { return json }
    return json["record"].flatMap { json["crc"]?.uint64 == Self.checksum(of: $0) ? $0 : nil }
  }

  /// Durable when it returns.
  package func write(_ record: JSONValue) throws(DiskError) {
    let json =
      format == .plain ? record : JSONValue(["record": record, "crc": .integer(Self.checksum(of: record))])
    try disk.writeAtomically(json.serialized() + "\n".bytes, to: path)
  }

  /// Durable when it returns. The file need not exist.
  package func remove() throws(DiskError) {
    guard try exists() else { return }
    try disk.remove(path)
    try disk.syncDirectory(directory)
  }

  private static func checksum(of record: JSONValue) -> UInt64 { UInt64(CRC32C.of(record.serialized())) }
}
