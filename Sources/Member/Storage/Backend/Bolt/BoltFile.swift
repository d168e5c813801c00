import EtcdBase
import EtcdDisk
import EtcdPlatform
import Glibc

/// The bytes of a bbolt file: mapped for reading, or a copy in memory.
package final class BoltFile: @unchecked Sendable {
  // `@unchecked` is right here: the bytes are constant until `deinit`.
  package let bytes: UnsafeRawBufferPointer
  private let isMapped: Bool

  /// Maps the file. Nobody may shorten it while it is mapped.
  package convenience init(path: String) throws(BackendError) {
    let file: any DiskFile = try BackendError.translating { () throws(DiskError) in
      try localDisk.value.open(path, .read)
    }
    defer { file.close() }
    let size = try BackendError.translating(file.size)
    guard size > 0 else { throw .foreign(path: path) }
    if let mapped = try BackendError.translating({ () throws(DiskError) in try file.map(size: size) }) {
      self.init(mapped: mapped)
    } else {
      self.init(copying: try BackendError.translating(file.readAll))
    }
  }

  private init(mapped: UnsafeRawBufferPointer) {
    bytes = mapped
    isMapped = true
  }

  package init(copying content: Bytes) {
    let copy = UnsafeMutableRawBufferPointer.allocate(byteCount: content.count, alignment: 16)
    copy.copyBytes(from: content)
    bytes = UnsafeRawBufferPointer(copy)
    isMapped = false
  }

  deinit {
    if isMapped {
      munmap(UnsafeMutableRawPointer(mutating: bytes.baseAddress), bytes.count)
    } else {
      bytes.deallocate()
    }
  }

  /// True if the file has a valid meta page, the first or the second.
  static func hasMeta(_ path: String) -> Bool {
    guard let file = try? BoltFile(path: path) else { return false }
    return BoltReader.newestMeta(in: file.bytes) != nil
  }
}
