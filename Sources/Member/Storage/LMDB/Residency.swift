import CEtcdLMDB
import EtcdBase
import EtcdDisk
import EtcdPlatform
import Glibc

// Asking the kernel whether a page is in memory costs a system call, so a store has two modes:
//
// - A warm store reads its map without asking. Two things make it cold: a sample of its rows, taken every second, that is not entirely in
//   memory, and a major page fault on the loop. In the second case the loop has waited for one row.
// - A cold store asks before every read, and has missing pages fetched in the background. It becomes warm again when nothing has been
//   missing for several seconds, in a larger sample too.

/// Notices that the loop's thread has waited for the disk, at the cost of one look at the cycle counter per row.
struct FaultDetector {
  /// When the current turn first read a row, or when the faults were last counted in it. 0 before its first row.
  private var since: UInt64 = 0
  private var majorFaults: Int = 0
  private let ticksPerCheck: UInt64 =
    clmdb_ticks_per_microsecond() * UInt64(Limits.DiskReads.faultCheckInterval.nanoseconds / 1_000)

  @inline(__always) mutating func willRead() { if since == 0 { since = clmdb_ticks() } }
  /// True if the reads of this turn have taken long enough to ask `hasFaulted`.
  @inline(__always) var isCheckDue: Bool { clmdb_ticks() &- since > ticksPerCheck }
  @inline(__always) mutating func endTurn() { since = 0 }

  /// True if the calling thread has had a major page fault since the last call.
  mutating func hasFaulted() -> Bool {
    let faults: Int = rusage.ofCallingThread.ru_majflt
    since = 0
    return exchange(&majorFaults, with: faults) != faults
  }
}

/// Asks the kernel which parts of the map are in memory. The answers are reused within a turn.
struct ResidentPages {
  /// One bit for each of 64 neighboring pages of the system.
  private struct Window {
    var number: Int = 0
    var turn: Int = 0
    var known: UInt64 = 0
    var resident: UInt64 = 0
  }

  /// Indexed by the lowest bits of their numbers.
  private var windows: [Window] = Array(repeating: Window(), count: 256)
  private var turn: Int = 1
  private let systemPageBytes: Int = Int(getpagesize())

  mutating func endTurn() { turn &+= 1 }

  private mutating func contains(_ start: UnsafeRawPointer, count: Int, in tree: RowTree) -> Bool {
    let shift = systemPageBytes.trailingZeroBitCount
    let page = (start - tree.map) >> shift
    guard (start + count - 1 - tree.map) >> shift == page else {
      return clmdb_is_resident(start, count, systemPageBytes)
    }
    let (number, bit) = (page >> 6, UInt64(1) << (page & 63))
    var window = windows[number & 255]
    if window.number != number || window.turn != turn { window = Window(number: number, turn: turn) }
    if window.known & bit == 0 {
      // A whole window costs as much as a few single pages, so it pays only for rows that lie close together.
      if window.known.nonzeroBitCount >= 2 {
        (window.known, window.resident) = (
          .max, clmdb_resident_bits(tree.map + number << (6 + shift), systemPageBytes)
        )
      } else {
        window.known |= bit
        if clmdb_is_resident(start, count, systemPageBytes) { window.resident |= bit }
      }
      windows[number & 255] = window
    }
    return window.resident & bit != 0
  }

  /// The offsets in the file of the first pages on the way to a row that are not in memory. Nil if the row can be read at once.
  mutating func missingPages(of revision: Revision, _ cursor: inout RowCursor) -> Range<Int>? {
    let tree: RowTree = cursor.tree
    var missing: Range<Int>?
    let value: UnsafeRawBufferPointer? = cursor.separateValue(at: revision) { page in
      let start: Int = Int(page) * tree.pageBytes
      let isResident: Bool = contains(tree.map + start, count: tree.pageBytes, in: tree)
      if !isResident { missing = start..<start + tree.pageBytes }
      return isResident
    }
    guard let value, let address: UnsafeRawPointer = value.baseAddress,
      !contains(address, count: value.count, in: tree)
    else { return missing }
    let start: Int = address - tree.map - LMDBPages.headerBytes
    let pages: Int = (LMDBPages.headerBytes + value.count + tree.pageBytes - 1) / tree.pageBytes
    return start..<start + pages * tree.pageBytes
  }
}
