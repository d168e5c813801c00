import EtcdBackend
import EtcdBase

/// Walks a tree ahead of a scan, and asks the kernel for the pages that the scan will read. See `ReadAhead`.
///
/// Only a leaf tells where its large values are. So leaves are requested one batch before they are parsed, and their values then. The scout
/// stops at a damaged page, and leaves the report to the scan.
final class TreeScout {
  /// The weight of the pairs that were requested and are not visited yet. The scan subtracts what it visits.
  var leadBytes: Int = 0
  private let pages: LMDBPages
  private let depth: Int
  private let readsValues: Bool
  /// A small part of the store, because all that was requested must stay in the page cache until it is visited.
  private let batchBytes: Int
  /// The branches above the next leaf to request, each with the position of its next child.
  private var path: [(node: LMDBNode, next: Int)] = []
  /// Requested, and not parsed yet.
  private var leaves: ArraySlice<UInt64> = []
  /// The leaf that is being parsed. Nil when the scout has stopped.
  private var leaf: (node: LMDBNode, next: Int)?
  private var wanted: [Range<Int>] = []

  init(_ tree: RowTree, after key: UnsafeRawBufferPointer, readsValues: Bool) {
    (pages, depth, self.readsValues) = (tree.pages, tree.depth, readsValues)
    batchBytes = min(Limits.DiskReads.aheadBytes / 2, max(pages.pageBytes, pages.bytes.count / 128))
    try? seek(behind: key, from: tree.root)
  }

  /// About the bytes that a scan reads for one pair. A value of half a page or more is not in its leaf.
  @inline(__always)
  static func weight(keyBytes: Int, valueBytes: Int, readsValues: Bool) -> Int {
    16 &+ keyBytes &+ (readsValues || valueBytes < 2_048 ? valueBytes : 0)
  }

  var isDue: Bool { leadBytes <= batchBytes && leaf != nil }

  func requestBatch() {
    do throws(BoltError) { try collectBatch() } catch { leaf = nil }
    pages.request(exchange(&wanted, with: []))
  }

  private func collectBatch() throws(BoltError) {
    let goal: Int = leadBytes + batchBytes
    var parsedLeaves: Int = 0
    while leadBytes < goal, let (node, next) = leaf {
      if next < node.count {
        leaf = (node, try collectValues(of: node, from: next, until: goal))
        continue
      }
      if leaves.isEmpty {
        try collectLeaves(parsedLeaves)
        pages.request(exchange(&wanted, with: []))
      }
      leaf = if let number: UInt64 = leaves.popFirst() { (try read(number, isLeaf: true), 0) } else { nil }
      parsedLeaves += 1
    }
    try collectLeaves(parsedLeaves)
  }

  /// Returns the position of the first pair that is left for the next batch.
  private func collectValues(of node: LMDBNode, from first: Int, until goal: Int) throws(BoltError) -> Int {
    var (place, lead): (Int, Int) = (first, leadBytes)
    while place < node.count, lead < goal {
      let element: LMDBNode.Element = try node.element(place)
      let length: Int = Int(element.number)
      if readsValues, element.flags & LMDBPages.largeFlag != 0 {
        // The kernel's own read-ahead suits the rest of a huge value.
        let bytes: Int = LMDBPages.headerBytes + min(length, Limits.DiskReads.aheadBytes)
        wanted.append(pages.extent(from: try node.firstPage(of: element, pages), bytes: bytes))
      }
      lead += Self.weight(keyBytes: element.key.count, valueBytes: length, readsValues: readsValues)
      place += 1
    }
    leadBytes = lead
    return place
  }

  /// Fills `leaves` with what a batch is expected to need, and a margin that keeps the disk's queue full.
  private func collectLeaves(_ expected: Int) throws(BoltError) {
    while leaves.count < expected + Limits.DiskReads.threads, let (node, next) = path.popLast() {
      guard next < node.count else { continue }
      path.append((node, next + 1))
      let child: UInt64 = try node.element(next).number
      if path.count + 1 < depth {
        path.append((try read(child, isLeaf: false), 0))
      } else {
        leaves.append(child)
        wanted.append(pages.extent(from: child, bytes: pages.pageBytes))
      }
    }
  }

  private func seek(behind key: UnsafeRawBufferPointer, from root: UInt64) throws(BoltError) {
    var number: UInt64 = root
    while true {
      let node: LMDBNode = try read(number, isLeaf: path.count + 1 >= depth)
      // The first element of a branch has no key.
      var next: Int = node.isLeaf ? 0 : 1
      while next < node.count, compareBytes(try node.element(next).key, key) <= 0 { next += 1 }
      if node.isLeaf { return leaf = (node, next) }
      path.append((node, next))
      number = try node.element(next - 1).number
    }
  }

  /// Requests the page first, even if it was requested before: it may have been evicted since.
  private func read(_ number: UInt64, isLeaf: Bool) throws(BoltError) -> LMDBNode {
    pages.request(pages.extent(from: number, bytes: pages.pageBytes))
    let node: LMDBNode = try LMDBNode(pages, number)
    guard node.isLeaf == isLeaf, node.count > 0 else {
      throw BoltError(page: number, "empty, or at the wrong depth")
    }
    return node
  }
}
