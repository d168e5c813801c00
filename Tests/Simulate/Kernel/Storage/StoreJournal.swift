import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdMemoryStore
import EtcdWire

/// The file format of a simulated store: a signature, and then one record for each commit. A record that a crash has torn does not count,
/// so commits are atomic as in LMDB.
enum StoreJournal {
  static let signature: Bytes = "simulated store, intact ".bytes
  /// Stands for any damage that the checksums of a real store would show.
  static let damagedSignature: Bytes = "simulated store, damaged".bytes

  static func record(of writes: [MemoryStore.Write]) -> Bytes {
    var body = Bytes()
    for write in writes {
      let (bucket, key, value): (Bucket, Bytes, Bytes?) =
        switch write {
        case .appendRow(let revision, let isTombstone, let record):
          (.key, RevisionKey.encode(revision, isTombstone: isTombstone), record)
        case .deleteRow(let revision, let isTombstone):
          (.key, RevisionKey.encode(revision, isTombstone: isTombstone), nil)
        case .put(let bucket, let key, let value): (bucket, key, value)
        case .delete(let bucket, let key): (bucket, key, nil)
        }
      body += [bucket.rawValue, value == nil ? 0 : 1] + field(key) + field(value ?? [])
    }
    return field(body) + field(checksum(of: body[...]))
  }

  /// A whole file with the content of a view.
  static func file(with view: any FrozenView) -> Bytes {
    var writes: [MemoryStore.Write] = []
    for bucket in Bucket.allCases {
      view.scan(bucket) { key, value in
        writes.append(MemoryStore.Write(bucket, key, value))
        return true
      }
    }
    return signature + record(of: writes)
  }

  /// Returns the content of a file, and the length of its complete records.
  static func replay(_ file: Bytes) -> (content: MemoryBackend, length: Int) {
    let content = MemoryBackend()
    var rest = file.dropFirst(signature.count)
    while true {
      let length = rest.startIndex
      guard var body = takeField(&rest), takeField(&rest) == checksum(of: body)[...] else {
        return (content, length)
      }
      while let write = takeWrite(&body) { write.apply(to: content) }
    }
  }

  private static func takeWrite(_ body: inout ArraySlice<UInt8>) -> MemoryStore.Write? {
    guard let bucket = body.popFirst().flatMap(Bucket.init), let hasValue = body.popFirst(),
      let key = takeField(&body),
      let value = takeField(&body)
    else { return nil }
    if hasValue == 1 {
      return key.withUnsafeBytes { key in value.withUnsafeBytes { MemoryStore.Write(bucket, key, $0) } }
    }
    guard bucket == .key, let row = key.withUnsafeBytes(RevisionKey.decode) else {
      return .delete(bucket, key: Bytes(key))
    }
    return .deleteRow(row.revision, isTombstone: row.isTombstone)
  }

  private static func field(_ bytes: Bytes) -> Bytes {
    withUnsafeBytes(of: UInt32(bytes.count), Bytes.init) + bytes
  }

  private static func takeField(_ bytes: inout ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
    guard bytes.count >= 4 else { return nil }
    let count = Int(bytes.withUnsafeBytes { $0.loadUnaligned(as: UInt32.self) })
    guard bytes.count >= 4 + count else { return nil }
    defer { bytes = bytes.dropFirst(4 + count) }
    return bytes.dropFirst(4).prefix(count)
  }

  private static func checksum(of bytes: ArraySlice<UInt8>) -> Bytes {
    withUnsafeBytes(of: bytes.reduce(UInt64(1)) { $0 &* 0x100_0000_01B3 &+ UInt64($1) }, Bytes.init)
  }
}
