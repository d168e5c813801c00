import CEtcdShim
import EtcdBase
import Glibc

// Most writes to the WAL are followed by an fsync, so the page cache only adds work: it allocates a page for every 4 KiB, and fills the memory
// that the store needs with data that is rarely read. The WAL is therefore written with O_DIRECT. It still needs the fsync, which flushes
// the disk's own cache.
//
// Direct writes consist of whole blocks. Each one repeats the start of the last, partly filled block and ends in zeros, which is what the
// kernel would write from the page cache. A power loss can thus tear a write in no new way.
//
// The first write to a preallocated block also changes the file's metadata, and the fsync then needs a further write or a journal commit.
// So a small write that reaches such a block is padded with zeros, which initializes the blocks of many later writes at once.
//
// This applies only to ext4 and XFS, which overwrite blocks in place and keep the page cache coherent for readers of the same file.

/// Appends to a preallocated file that has only zeros behind `end`. While it exists, nothing else may read or write through the descriptor.
final class DirectAppender {
  /// Only a device with larger sectors refuses this alignment.
  private static var blockBytes: Int { 4096 }

  private let descriptor: Int32
  private let fileBytes: Int
  private(set) var end: Int
  private var initializedEnd: Int = 0
  /// Begins with the content of the last, partly filled block. It is mapped, so that only the pages in use take memory.
  private let buffer: UnsafeMutableRawPointer

  /// Nil if the file does not allow direct writes.
  init?(_ descriptor: Int32, end: Int, fileBytes: Int) {
    guard
      let buffer = mmap(
        nil, Limits.WAL.directWriteBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0),
      buffer != MAP_FAILED
    else { return nil }
    (self.descriptor, self.end, self.buffer) = (descriptor, end, buffer)
    self.fileBytes = fileBytes - fileBytes % Self.blockBytes
    let kept = end % Self.blockBytes
    guard pread(descriptor, buffer, kept, end - kept) == kept, cshim_set_direct(descriptor, 1) == 0 else {
      return nil
    }
  }

  deinit {
    cshim_set_direct(descriptor, 0)
    munmap(buffer, Limits.WAL.directWriteBytes)
  }

  /// Returns false, possibly after writing a part, if the bytes need an ordinary write. The appender is unusable after that or an error.
  func append(_ bytes: UnsafeRawBufferPointer, path: String) throws(DiskError) -> Bool {
    guard end + bytes.count <= fileBytes else { return false }
    let zeros = bytes.count < Limits.WAL.paddedWriteBytes ? Limits.WAL.paddingBytes : 0
    var rest = bytes[...]
    while !rest.isEmpty {
      let piece = rest.prefix(Limits.WAL.directWriteBytes - end % Self.blockBytes)
      guard try write(UnsafeRawBufferPointer(rebasing: piece), zeros: zeros, path: path) else { return false }
      rest = rest.dropFirst(piece.count)
    }
    return true
  }

  private func write(_ piece: UnsafeRawBufferPointer, zeros: Int, path: String) throws(DiskError) -> Bool {
    let kept = end % Self.blockBytes
    let (start, filled) = (end - kept, kept + piece.count)
    var length = (filled + Self.blockBytes - 1) / Self.blockBytes * Self.blockBytes
    if start + length > initializedEnd { length = min(length + zeros, fileBytes - start) }
    UnsafeMutableRawBufferPointer(start: buffer + kept, count: piece.count).copyMemory(from: piece)
    memset(buffer + filled, 0, length - filled)
    let written = pwrite(descriptor, buffer, length, start)
    if written < 0, case let code = errno, code != EINVAL, code != EINTR {
      throw DiskError(.write, path, code: code)
    }
    guard written == length else { return false }
    (end, initializedEnd) = (start + filled, max(initializedEnd, start + length))
    memmove(buffer, buffer + filled - end % Self.blockBytes, end % Self.blockBytes)
    return true
  }
}
