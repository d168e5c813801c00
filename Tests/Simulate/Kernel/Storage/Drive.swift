import EtcdBase
import EtcdMemoryStore

/// The disk of a machine, which outlives its processes.
final class Drive {
  var content: DiskContent = DiskContent(directories: ["/var"])
  /// Multiplies the time of an fsync.
  var slowness: Int64 = 1
  /// No write or fsync completes.
  var isHanging: Bool = false
  /// No file can grow or be created.
  var isFull: Bool = false
  /// What the file system reports while it is not full.
  var freeBytes: Int64 = 1 << 40
  /// The unused part of each store when it is opened.
  var fragmentedBytes: Int64 = 0
  /// One operation fails with this code, after that many have succeeded.
  var failure: (after: Int, code: Int32)?
  private(set) var syncsInProgress: Int = 0
  private let syncTime: TimeSpan = chance.among(.microseconds(100), .milliseconds(1), .milliseconds(5))

  var longestSync: TimeSpan { syncTime * 2 * slowness }
  /// It may be slow.
  var isWorking: Bool { !isHanging && !isFull && freeBytes == 1 << 40 && failure == nil }
  var isHealthy: Bool { slowness == 1 && isWorking }

  func heal() {
    slowness = 1
    isHanging = false
    isFull = false
    freeBytes = 1 << 40
    failure = nil
  }

  /// Blocks the calling thread for as long as an fsync takes.
  func awaitSync() {
    syncsInProgress += 1
    let began = now
    let time = syncTime + chance.span(upTo: syncTime)
    repeat { sleep(min(began + time * slowness - now, .milliseconds(100))) } while now < began + time * slowness
    awaitResponse()
    syncsInProgress -= 1
  }

  func awaitResponse() {
    while isHanging { sleep(.milliseconds(20)) }
  }

  func processEnded() { syncsInProgress = 0 }
}
