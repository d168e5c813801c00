import CEtcdLMDB
import EtcdBase
import Glibc
import Synchronization

/// Reads pages of a store's file into the page cache, and nothing beside them. Any thread may use it.
///
/// A fault in LMDB's own map would read the kernel's whole read-ahead window, often a hundred times the page. `ReadAhead.swift` explains
/// why that map keeps its read-ahead.
final class RandomAccess: Sendable {
  private let descriptor: Int32
  private let systemPageBytes: Int = Int(getpagesize())
  /// A second map without read-ahead, made on first use. Nil inside if the address space has no room for it.
  private let map: Mutex<(address: Int, bytes: Int)??> = Mutex(nil)

  /// - Parameter descriptor: not the one that LMDB has mapped, which would lose its read-ahead.
  init(_ descriptor: Int32) {
    self.descriptor = descriptor
    posix_fadvise(descriptor, 0, 0, POSIX_FADV_RANDOM)
  }

  /// Call it before the descriptor is closed.
  func close() {
    guard case let (address, bytes)?? = map.withLock({ $0.take() }) else { return }
    munmap(UnsafeMutableRawPointer(bitPattern: address), bytes)
  }

  /// Waits for the disk. Errors show when the pages are used.
  ///
  /// `pread` gets many pages with one request. But it goes through the kernel's read-ahead, which some file systems limit to a dozen requests
  /// in flight, as FUSE does. A single page is therefore faulted in.
  func fetch(_ bytes: Range<Int>, buffer: UnsafeMutableRawPointer) {
    guard bytes.count <= systemPageBytes, let (address, limit) = mapped(), bytes.upperBound <= limit else {
      _ = pread(descriptor, buffer, bytes.count, bytes.lowerBound)
      return
    }
    clmdb_touch(UnsafeRawPointer(bitPattern: address + bytes.lowerBound), 1, systemPageBytes)
    // A page in two maps would count twice as resident memory, and be evicted last. The kernel has also mapped its cached neighbours.
    let neighbourhood: Int = 64 * 1024
    let start: Int = max(address, (address + bytes.lowerBound) / neighbourhood * neighbourhood)
    madvise(
      UnsafeMutableRawPointer(bitPattern: start), min(neighbourhood, address + limit - start), MADV_DONTNEED)
  }

  private func mapped() -> (address: Int, bytes: Int)? {
    map.withLock { map in
      if let known = map { return known }
      let bytes: Int = Limits.Store.mapBytes
      let start: UnsafeMutableRawPointer? = mmap(nil, bytes, PROT_READ, MAP_SHARED, descriptor, 0)
      if start != MAP_FAILED { madvise(start, bytes, MADV_RANDOM) }
      let made: (address: Int, bytes: Int)? = start == MAP_FAILED ? nil : (Int(bitPattern: start), bytes)
      map = .some(made)
      return made
    }
  }
}
