import EtcdBase

/// The history of a snapshot file, stored in the unused part of its older bbolt meta page.
///
/// A bucket would change the hash and the key count of `snapshot status`, and Go etcd would keep it in its store after a restore. bbolt never
/// reads this part of the page, and overwrites it with its first write transaction. So a file on which Go etcd has run has no stamp, and
/// cannot carry a stale one. The SHA-256 of the file covers the stamp.
///
/// Layout: the magic text, the CRC-32C of the JSON as eight bytes, then the JSON. Zeros follow.
package enum HistoryStamp {
  private static let magic: Bytes = "etcd-history".bytes
  /// Within the page, well behind bbolt's own fields.
  private static let offset: Int = 512

  static func write(_ history: History, into page: inout Bytes) {
    let json: Bytes = history.json.serialized()
    let stamp: Bytes = head(of: json) + json
    invariant(offset + stamp.count <= page.count, "a history does not fit into a page")
    page.replaceSubrange(offset..<offset + stamp.count, with: stamp)
  }

  /// Nil if there is no stamp, if it is damaged, or if the image was changed after it was written.
  package static func read(in image: BoltReader) -> History? {
    let pageBytes: Int = BoltWriter.pageBytes
    guard image.meta.transaction == BoltWriter.transaction, image.meta.pageBytes == pageBytes else {
      return nil
    }
    let stamp: Bytes = Bytes(image.file.bytes[(pageBytes + offset)..<2 * pageBytes])
    let json: Bytes = Bytes(stamp.dropFirst(head(of: []).count).prefix { $0 != 0 })
    guard stamp.starts(with: head(of: json)) else { return nil }
    return (try? JSONValue(parsing: json)).flatMap { History(json: $0) }
  }

  private static func head(of json: Bytes) -> Bytes { magic + MetaKey.encode(UInt64(CRC32C.of(json))) }
}
