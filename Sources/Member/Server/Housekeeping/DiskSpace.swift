import EtcdBase
import EtcdDiagnosis
import EtcdWAL

/// Decides whether the disks have space for clients' writes. Pure: it gets the measured values.
///
/// When space runs low, the log first gives up its prepared next file. Then writes are refused, while there is still space for
/// deletions and compactions. Writes are accepted again once twice the reserve is free.
struct DiskSpace {
  var log = LogSpace.enough
  /// A commit of the store waits for space.
  var isStoreFull = false
  private(set) var isShort = false
  private var hasReleasedFile = false

  /// A witness needs no reserve, and its whole disk may be smaller than one. It needs room for another file of its WAL.
  mutating func measureForWitness(freeBytes: Int64) {
    isShort = log != .enough || freeBytes < Limits.Witness.segmentBytes * (isShort ? 2 : 1)
  }

  /// Returns true if the log should give up its prepared next file.
  mutating func measure(freeBytes: Int64) -> Bool {
    if log == .enough, !isStoreFull, freeBytes >= Limits.Store.diskReserveBytes {
      if freeBytes >= 2 * Limits.Store.diskReserveBytes {
        isShort = false
        hasReleasedFile = false
      }
      // The log may have used the space that an operator has just freed for its next file.
      return isShort
    }
    if log == .enough, !hasReleasedFile {
      hasReleasedFile = true
      return true
    }
    isShort = true
    return false
  }
}
