import EtcdBase
import Glibc

/// Unmaps the pages that a scan of the store has passed. Otherwise a single scrub, snapshot or start would leave the whole file in the
/// resident memory of the process, on which operators alert. The pages stay in the page cache, so reading one again costs a minor fault.
struct ScannedPages {
  /// A fault maps neighboring pages too, but none beyond a boundary of this size.
  private static var faultBytes: Int { 2 << 20 }

  private var lowest: Int = .max
  private var highest: Int = 0
  private var byteCount: Int = 0

  @inline(__always)
  mutating func add(_ bytes: UnsafeRawBufferPointer) {
    let address = Int(bitPattern: bytes.baseAddress)
    (lowest, highest) = (min(lowest, address), max(highest, address &+ bytes.count))
    byteCount &+= bytes.count
  }

  mutating func unmapIfDue(in tree: RowTree) {
    // In an aged store, each step covers the page tables of the whole file.
    if byteCount >= max(Limits.Scrub.unmapBytes, tree.pages.bytes.count / Limits.Scrub.unmapSteps) {
      unmap(in: tree)
    }
  }

  mutating func unmap(in tree: RowTree) {
    defer { self = ScannedPages() }
    guard tree.isMapped, byteCount > 0 else { return }
    let start = max(tree.mapAddress, lowest & -Self.faultBytes)
    let end = min(tree.mapAddress + tree.pages.bytes.count, (highest &+ Self.faultBytes) & -Self.faultBytes)
    if start < end { madvise(UnsafeMutableRawPointer(bitPattern: start), end - start, MADV_DONTNEED) }
  }
}
