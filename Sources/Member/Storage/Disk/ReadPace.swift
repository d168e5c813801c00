import EtcdBase
import EtcdPlatform
import Glibc

/// Slows down a background thread that reads a whole store from the disk, so that clients and the WAL keep most of the disk's bandwidth.
/// Reads from the page cache are not slowed.
package struct ReadPace {
  private var uncheckedBytes: Int = 0
  private var diskBytes: Int = Self.threadDiskBytes
  private var checkedAt: Int64 = System.now.nanoseconds

  package init() {}

  @inline(__always)
  package mutating func didRead(bytes: Int) {
    uncheckedBytes += bytes
    if uncheckedBytes >= Limits.Scrub.pacedBytes { pause() }
  }

  private mutating func pause() {
    let read: Int = Self.threadDiskBytes - diskBytes
    let due: Int64 = checkedAt + Int64(Double(read) / Double(Limits.Scrub.diskBytesPerSecond) * 1e9)
    System.sleep(for: TimeSpan(nanoseconds: due - System.now.nanoseconds))
    (uncheckedBytes, diskBytes, checkedAt) = (0, diskBytes + read, System.now.nanoseconds)
  }

  private static var threadDiskBytes: Int { System.current.threadUsage.diskBytes }
}
