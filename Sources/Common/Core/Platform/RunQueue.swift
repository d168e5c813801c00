import EtcdBase
import Glibc

/// How long a thread has waited for a processor.
package final class RunQueue {
  private let descriptor: Int32

  /// For the calling thread.
  package init() {
    // A simulated thread never waits for a processor.
    descriptor = System.replacement == nil ? open("/proc/thread-self/schedstat", O_RDONLY | O_CLOEXEC) : -1
  }

  deinit { if descriptor >= 0 { close(descriptor) } }

  /// Since the start of the thread; nil where the kernel does not tell it.
  package var waitedTime: TimeSpan? {
    guard descriptor >= 0 else { return nil }
    // The time on a processor, the time of waiting, and the number of turns.
    return withUnsafeTemporaryAllocation(byteCount: 96, alignment: 1) { memory in
      let count = pread(descriptor, memory.baseAddress, memory.count, 0)
      guard count > 0 else { return nil }
      let words = memory[..<count].split(separator: UInt8(ascii: " "))
      guard words.count > 1 else { return nil }
      return Int64(String(decoding: words[1], as: UTF8.self)).map { TimeSpan(nanoseconds: $0) }
    }
  }
}
