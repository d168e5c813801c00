import CEtcdShim
import EtcdBase
import Glibc

/// Slows down a background thread that reads a whole store from the disk, so that clients and the WAL keep most of the disk's bandwidth.
/// Reads from the page cache are not slowed.
package struct ReadPace {
  private var uncheckedBytes: Int = 0
  private var diskBytes: Int = Self.threadDiskBytes
  private var checkedAt: Int64 = cshim_monotonic_now()

  package init() {}

  @inline(__always)
  package mutating func didRead(bytes: Int) {
    uncheckedBytes += bytes
    if uncheckedBytes >= Limits.Scrub.pacedBytes { pause() }
  }

  private mutating func pause() {
    let read: Int = Self.threadDiskBytes - diskBytes
    let due: Int64 = checkedAt + Int64(Double(read) / Double(Limits.Scrub.diskBytesPerSecond) * 1e9)
    let microseconds: Int64 = (due - cshim_monotonic_now()) / 1_000
    if microseconds > 0 { usleep(UInt32(clamping: microseconds)) }
    (uncheckedBytes, diskBytes, checkedAt) = (0, diskBytes + read, cshim_monotonic_now())
  }

  private static var threadDiskBytes: Int { rusage.ofCallingThread.ru_inblock * 512 }
}

extension rusage {
  package static var ofCallingThread: rusage {
    // RUSAGE_THREAD, which Glibc does not import.
    let callingThread: Int32 = 1
    var usage: rusage = rusage()
    getrusage(callingThread, &usage)
    return usage
  }
}
