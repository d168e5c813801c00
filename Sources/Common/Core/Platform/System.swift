import EtcdBase

/// The clocks, threads and randomness of the machine, as one process sees them.
///
/// Together with `Network`, `Disk` and `StoreEngine`, this is all that a server knows of the world outside it. The simulator implements
/// these four, and runs everything above them unchanged. `make lint` rejects code that bypasses them.
package protocol OperatingSystem: Sendable {
  /// Stands still while the machine is suspended.
  var monotonicClock: Instant { get }
  /// Continues while the machine is suspended.
  var bootClock: Instant { get }
  /// Nanoseconds since 1970. This clock may jump.
  var wallNanoseconds: Int64 { get }

  /// The processors that the process may use, at least one.
  var processorCount: Int { get }
  /// Starts a thread, and returns a function that waits for its end. See `Thread`.
  func startThread(name: String, givesWay: Bool, _ run: @escaping @Sendable () -> Void) -> () -> Void
  func sleep(for span: TimeSpan)
  /// Releases the condition's lock, blocks until `wake` is called, and takes the lock again. It may also return early.
  func wait(for condition: Condition)
  /// Wakes all threads that wait for the condition.
  func wake(_ condition: Condition)
  /// One pointer for each thread, which is nil at first.
  var threadPointer: UnsafeMutableRawPointer? { get nonmutating set }
  /// What the calling thread has used since its start.
  var threadUsage: ThreadUsage { get }

  /// Empty if the machine has none.
  var hostName: String { get }
  /// Not for secrets: see `secureRandomBytes`.
  func randomNumber() -> UInt64
  /// Reads a configuration file or a file of the kernel to its end, or until there are at least `limit` bytes. `failure` is Go's text for
  /// the call that failed.
  func read(file path: String, limit: Int) -> (bytes: Bytes, failure: String?)
  /// Returns the free heap and the pages of the program's code to the kernel.
  func releaseMemory()
  /// The storage of every `PerProcess` value.
  var values: ProcessValues { get }
}

package struct ThreadUsage {
  package var processorTime: TimeSpan
  /// Bytes that were read from the disk, and not from the page cache.
  package var diskBytes: Int

  package init(processorTime: TimeSpan, diskBytes: Int) {
    self.processorTime = processorTime
    self.diskBytes = diskBytes
  }
}

/// The operating system of the calling process.
package enum System {
  /// Nil in every program but the simulator, which has a single thread and sets it whenever another simulated process runs.
  /// It is a reference, so that the test for nil copies nothing.
  package nonisolated(unsafe) static var replacement: (any OperatingSystem & AnyObject)?

  package static var current: any OperatingSystem { replacement ?? LinuxSystem() }

  // Every request reads the clocks, so these avoid the indirect call.
  package static var now: Instant { replacement?.monotonicClock ?? LinuxSystem().monotonicClock }
  package static var wallNanoseconds: Int64 { replacement?.wallNanoseconds ?? LinuxSystem().wallNanoseconds }
  package static var wallSeconds: Int64 { wallNanoseconds / 1_000_000_000 }

  package static func sleep(for span: TimeSpan) { current.sleep(for: span) }

  package static func random<Number: FixedWidthInteger>(in range: ClosedRange<Number>) -> Number {
    var source = SeededRandom(seed: current.randomNumber())
    return .random(in: range, using: &source)
  }
}
