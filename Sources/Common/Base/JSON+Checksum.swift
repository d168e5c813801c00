extension JSONValue {
  /// The contents of a file that stores this value with a checksum.
  package var checksummed: Bytes {
    JSONValue(["record": self, "crc": .integer(checksum)]).serialized() + "\n".bytes
  }

  /// Nil if the contents are damaged.
  package init?(checksummed contents: Bytes) {
    guard let json = try? JSONValue(parsing: contents), let record = json["record"],
      json["crc"]?.uint64 == record.checksum
    else { return nil }
    self = record
  }

  private var checksum: UInt64 { UInt64(CRC32C.of(serialized())) }
}
