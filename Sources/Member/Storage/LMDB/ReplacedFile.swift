import CEtcdLMDB
import EtcdBase
import EtcdPlatform
import Glibc

/// A large store file that has no name any more, after a defragmentation or a snapshot has replaced it.
///
/// Closing its last descriptor frees all its pages and blocks in one system call. That takes seconds for ten gigabytes, and an fsync of the
/// WAL waits for the same journal. So a thread of its own unmaps and truncates the file in small steps.
struct ReplacedFile {
  private let handle: OpaquePointer
  private let descriptor: Int32
  private let mapAddress: Int
  private let bytes: Int

  /// Nil if the file still has a name, or is small enough to be closed at once.
  init?(_ handle: OpaquePointer, descriptor: Int32, mapAddress: Int) {
    var status: stat = stat()
    guard fstat(descriptor, &status) == 0, status.st_nlink == 0, status.st_size > Limits.Store.releaseStepBytes
    else { return nil }
    (self.handle, self.descriptor, self.mapAddress, bytes) = (handle, descriptor, mapAddress, status.st_size)
  }

  /// Closes the environment and the descriptor.
  func releaseInBackground() {
    let file: TransferBox<ReplacedFile> = TransferBox(self)
    _ = Thread(name: "etcd-release") { file.value.release() }
  }

  private func release() {
    let step: Int = Limits.Store.releaseStepBytes
    // `munmap` would block every other thread that maps or frees memory.
    for offset in stride(from: 0, to: bytes, by: step) where mapAddress != 0 {
      madvise(
        UnsafeMutableRawPointer(bitPattern: mapAddress + offset), min(step, bytes - offset), MADV_DONTNEED)
    }
    mdb_env_close(handle)
    defer { close(descriptor) }
    // Somebody may be copying the file, and must still get all of it.
    guard clmdb_is_only_user(descriptor) else { return }
    for length in stride(from: bytes - step, to: 0, by: -step) {
      let began: Int64 = System.now.nanoseconds
      guard ftruncate(descriptor, length) == 0 else { return }
      System.sleep(for: TimeSpan(nanoseconds: System.now.nanoseconds - began))
    }
  }
}
