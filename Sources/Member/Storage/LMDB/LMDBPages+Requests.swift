import CEtcdLMDB
import EtcdBase
import Glibc

// Asks the kernel to read parts of a mapped store into the page cache. Extents are byte offsets in the file.

extension LMDBPages {
  /// Adjacent extents are merged up to this size.
  private static var mergedBytes: Int { 1 << 20 }
  /// The kernel silently shortens a request to a limit of the device, which is usually at least this.
  private static var grantedBytes: Int { 128 << 10 }

  /// The whole pages that hold `bytes` bytes, as far as they are within the file.
  func extent(from page: UInt64, bytes: Int) -> Range<Int> {
    let first: Int = Int(min(page, UInt64(count)))
    return first * pageBytes..<min(count, first + (bytes + pageBytes - 1) / pageBytes) * pageBytes
  }

  /// Starts the reads in file order, and does not wait for them.
  func request(_ extents: [Range<Int>]) {
    var run: Range<Int> = 0..<0
    for extent in extents.sorted(by: { $0.lowerBound < $1.lowerBound }) {
      if extent.lowerBound == run.upperBound, run.count < Self.mergedBytes {
        run = run.lowerBound..<extent.upperBound
      } else {
        request(exchange(&run, with: extent))
      }
    }
    request(run)
  }

  func request(_ extent: Range<Int>) {
    for offset in stride(from: extent.lowerBound, to: extent.upperBound, by: Self.grantedBytes) {
      let address: Int = Int(bitPattern: bytes.baseAddress) + offset
      let excess: Int = address % Int(getpagesize())
      madvise(
        UnsafeMutableRawPointer(bitPattern: address - excess), extent.upperBound - offset + excess,
        MADV_WILLNEED)
    }
  }

  /// Reads the file sequentially for as long as the page cache keeps it. On a volume with few IOPS, that is many times faster than reading
  /// an aged store in key order.
  func preload() {
    guard let map: UnsafeRawPointer = bytes.baseAddress else { return }
    let (step, page): (Int, Int) = (Self.mergedBytes, Int(getpagesize()))
    var oldest: UnsafeRawPointer?
    var previous: UnsafeRawPointer?
    for end in stride(from: step, through: bytes.count, by: step)
    where !clmdb_is_resident(map + end - step, step, page) {
      request(end - step..<end)
      guard let arriving: UnsafeRawPointer = exchange(&previous, with: map + end - step) else { continue }
      clmdb_touch(arriving + step - 1, 1, page)
      if let oldest, !clmdb_is_resident(oldest, step, page) { return }
      if oldest == nil, clmdb_is_resident(arriving, step, page) { oldest = arriving }
    }
  }
}
