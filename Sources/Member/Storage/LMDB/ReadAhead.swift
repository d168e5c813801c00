import CEtcdLMDB
import EtcdBase
import EtcdDisk
import EtcdPlatform
import Glibc

// A scan visits a table in key order. Once updates and compactions have reused free pages, that is no longer the order of the file. The
// kernel answers each page fault by reading about a hundred neighbouring pages, and if the store is larger than the page cache, it evicts
// most of them before the scan needs them. The store is then read dozens of times.
//
// So a scan compares what it has read from the disk with the pages that it has used. While the two agree, it relies on the kernel, which is
// fastest for a store in file order. Otherwise it sends a `TreeScout` ahead, which requests exactly the pages that come next. A fault on a
// requested page reads nothing else. If the scan causes a disk read nevertheless, the requested pages were evicted, and the scout starts
// again at the scan's position. All of this is only advice to the kernel, and cannot change what a scan returns.
//
// `MADV_RANDOM` on the store's map is no alternative: the kernel would then ignore which pages clients use when it chooses what to evict.

/// Keeps the next pages of a blocking scan on their way into the page cache, and unmaps those that it has passed. Used by one thread at a time.
struct ReadAhead {
  /// Visiting this many bytes takes longer than `slowTicks` if it involves the disk. Only then is the kernel asked.
  private static var stepBytes: Int { 1_024 }
  private let slowTicks: UInt64 = 20 * clmdb_ticks_per_microsecond()
  /// The scout stops after this many batches in a row that were already in memory.
  private static var warmBatchLimit: Int { 32 }

  private var tree: RowTree?
  private var readsValues: Bool = true
  /// Nil while the scan finds its pages in memory, or in file order.
  private var scout: TreeScout?
  private var warmBatches: Int = 0
  private var visitedBytes: Int = 0
  private var stepBegan: UInt64 = 0
  private var usage: (blocks: Int, faults: Int) = (0, 0)
  private var waste: ReadWaste = ReadWaste()
  private var scanned: ScannedPages = ScannedPages()

  /// Call it before each slice of a scan, on the thread that runs the slice.
  ///
  /// - Parameters:
  ///   - tree: nil if the table cannot be found. Its map must stay valid during the slice.
  ///   - readsValues: false if the scan does not touch values that have pages of their own.
  mutating func begin(_ tree: RowTree?, after: Bytes?, readsValues: Bool = true) {
    let continues: Bool = after != nil && tree == self.tree && readsValues == self.readsValues
    (self.tree, self.readsValues) = (tree, readsValues)
    if let tree { waste.pageShift = tree.pageBytes.trailingZeroBitCount }
    _ = takeUsage()
    if scout != nil, !continues {
      (after ?? []).withUnsafeBytes { startScout(after: $0) }
      requestIfDue()
    }
    stepBegan = clmdb_ticks()
  }

  @inline(__always)
  mutating func didVisit(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) {
    waste.didUse(value, readsValues: readsValues)
    scanned.add(value)
    visitedBytes &+= TreeScout.weight(keyBytes: key.count, valueBytes: value.count, readsValues: readsValues)
    if visitedBytes >= Self.stepBytes { endStep(at: key) }
  }

  /// Call it after a scan of a whole table.
  mutating func end() { if let tree { scanned.unmap(in: tree) } }

  @inline(never)
  private mutating func endStep(at key: UnsafeRawBufferPointer) {
    if let tree { scanned.unmapIfDue(in: tree) }
    scout?.leadBytes -= visitedBytes
    visitedBytes = 0
    let now: UInt64 = clmdb_ticks()
    if now &- exchange(&stepBegan, with: now) > slowTicks {
      let (blocks, faults): (Int, Int) = takeUsage()
      // Waiting for a requested page is a major fault too, so only blocks show that the scout's pages were evicted.
      if scout == nil ? waste.isExcessive(afterReading: blocks, faults: faults, of: tree) : blocks > 0 {
        startScout(after: key)
      }
    }
    requestIfDue()
  }

  private mutating func startScout(after key: UnsafeRawBufferPointer) {
    scout = tree.map { TreeScout($0, after: key, readsValues: readsValues) }
    visitedBytes = 0
  }

  private mutating func requestIfDue() {
    while let scout, scout.isDue {
      scout.requestBatch()
      warmBatches += 1
      _ = takeUsage()
      if warmBatches >= Self.warmBatchLimit { self.scout = nil }
      stepBegan = clmdb_ticks()
    }
  }

  /// What the calling thread has done since the last call.
  private mutating func takeUsage() -> (blocks: Int, faults: Int) {
    let now: rusage = .ofCallingThread
    let former: (blocks: Int, faults: Int) = exchange(&usage, with: (now.ru_inblock, now.ru_majflt))
    if usage != former { warmBatches = 0 }
    return (usage.blocks - former.blocks, usage.faults - former.faults)
  }
}

/// Estimates how much the kernel has read for a scan beyond the pages that the scan has used.
private struct ReadWaste {
  /// More than the kernel reads ahead of a sequential scan, even on a device with a large window.
  private static var toleratedBytes: Int { 32 << 20 }
  /// Some file systems count only faults, and no blocks. This is the kernel's default window.
  private static var bytesPerFault: Int { 128 << 10 }

  var pageShift: Int = 12
  private var lastLeaf: Int = 0
  private var usedPages: Int = 0
  private var unusedBytes: Int = 0
  private var countsBlocks: Bool = false

  @inline(__always)
  mutating func didUse(_ value: UnsafeRawBufferPointer, readsValues: Bool) {
    if value.count &>> (pageShift &- 1) == 0 {
      let leaf: Int = Int(bitPattern: value.baseAddress) &>> pageShift
      if leaf != lastLeaf { (lastLeaf, usedPages) = (leaf, usedPages &+ 1) }
    } else if readsValues {
      usedPages &+= 1 &+ (value.count &+ LMDBPages.headerBytes &- 1) &>> pageShift
    }
  }

  mutating func isExcessive(afterReading blocks: Int, faults: Int, of tree: RowTree?) -> Bool {
    countsBlocks = countsBlocks || blocks > 0
    let read: Int = countsBlocks ? blocks * 512 : faults * Self.bytesPerFault
    let used: Int = exchange(&usedPages, with: 0) << pageShift
    // The margin is for branches and occasional free pages.
    unusedBytes = max(0, unusedBytes - used - used / 8) + read
    return unusedBytes > min(Self.toleratedBytes, (tree?.pages.bytes.count ?? 0) / 16)
  }
}
