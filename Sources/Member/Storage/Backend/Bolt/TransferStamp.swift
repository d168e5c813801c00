import EtcdBase
import EtcdWire

/// Checksums of a store that one member sends to another, and of the raft snapshot that goes with it.
///
/// Go etcd's transfer has no checksum, and no place for one. The stamp is therefore in the unused part of both meta pages of the bbolt
/// image, which Go etcd ignores. bbolt writes a whole meta page with each commit, so a changed file has no stamp.
package struct TransferStamp: Equatable {
  var content: UInt32
  var snapshot: UInt32

  /// Behind bbolt's meta data.
  static let offset: Int = 128
  private static let magic: Bytes = "transfer-crc32c/1".bytes

  package static func checksum(of snapshot: RaftSnapshot) -> UInt32 {
    var crc: CRC32C = CRC32C()
    crc.update(snapshot.data ?? [])
    crc.update(snapshot.metadata.encoded())
    return crc.value
  }

  /// The lengths count too: damage may move the border between a key and its value.
  static func add(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer, to crc: inout CRC32C) {
    withUnsafeBytes(of: (UInt64(key.count) << 32 | UInt64(value.count)).littleEndian) { crc.update($0) }
    crc.update(key)
    crc.update(value)
  }

  var bytes: Bytes {
    var bytes: Bytes = Self.magic
    bytes.append(u32: content)
    bytes.append(u32: snapshot)
    return bytes
  }
}

extension BoltReader {
  /// Nil unless the image is as a member of this release has sent it.
  private var stamp: TransferStamp? {
    guard meta.transaction <= BoltWriter.transaction else { return nil }
    // Either page will do: the other one may be the damaged part.
    return [0, Int(meta.pageBytes)].lazy.compactMap { TransferStamp(in: self.file.bytes, page: $0) }.first
  }

  func checkStamp() throws(BoltError) {
    guard let stamp else { return }
    var crc: CRC32C = CRC32C()
    for (place, name) in bucketNames.enumerated() {
      try scan(place) { key, value in
        TransferStamp.add(key, value, to: &crc)
        return true
      }
      crc.update(name)
    }
    if crc.value != stamp.content {
      throw BoltError(content: "checksum mismatch: it is not the store that was sent")
    }
  }

  /// Throws if the image was sent with another raft snapshot.
  package func checkStamp(of snapshot: RaftSnapshot) throws(BoltError) {
    guard let stamp, stamp.snapshot != TransferStamp.checksum(of: snapshot) else { return }
    throw BoltError(content: "checksum mismatch: it is not the raft snapshot that was sent")
  }
}

extension TransferStamp {
  fileprivate init?(in file: UnsafeRawBufferPointer, page: Int) {
    let (start, end): (Int, Int) = (page + Self.offset, page + Self.offset + Self.magic.count)
    guard file.count >= end + 8, file[start..<end].elementsEqual(Self.magic) else { return nil }
    self.init(content: file.u32(end), snapshot: file.u32(end + 4))
  }
}
