import EtcdBase
import EtcdChecksums

/// Finds the revision of a bbolt image that arrives as a stream, without storing the image.
///
/// The revision is that of the last row of the key bucket, or that of the last compaction if it is higher. A page can arrive before the
/// page that refers to it, and free pages can hold anything, even writes that Go etcd made while it sent the image. So every page that looks
/// like a node is summarized, and only those that are reachable from the root count. The summaries take about 2% of the image's size.
package struct BoltRevisionScanner {
  private struct Summary {
    var revision: Int64 = 0
    /// The pages below this one that can hold the store's revision.
    var children: [UInt64] = []
  }

  private var meta: BoltMeta?
  /// The bytes from the start of page `summaries.count`. It grows to the size of the largest node with its overflow pages.
  private var unread: Bytes = []
  /// By page number.
  private var summaries: [Summary] = []

  package init() {}

  package mutating func append(_ bytes: Bytes) {
    unread += bytes
    if meta == nil { meta = unread.withUnsafeBytes(BoltReader.newestMeta) }
    guard let meta else { return }
    let pageBytes: Int = Int(meta.pageBytes)
    var start: Int = 0
    while unread.count - start >= pageBytes {
      let page: UInt64 = UInt64(summaries.count)
      let summary: Summary? = unread.withUnsafeBytes {
        Self.summarize(page, UnsafeRawBufferPointer(rebasing: $0[start...]), meta)
      }
      guard let summary else { break }
      summaries.append(summary)
      // Overflow pages are not skipped: if the node is free, they may be in use again.
      start += pageBytes
    }
    unread.removeFirst(start)
  }

  /// Valid once the whole image has been appended. An empty store has revision 1, and so has an image that cannot be read.
  package var revision: Int64 {
    var highest: Int64 = 1
    var pending: [UInt64] = meta.map { [$0.root] } ?? []
    var visited: Set<UInt64> = []
    while let page: UInt64 = pending.popLast() {
      guard page < UInt64(summaries.count), visited.insert(page).inserted else { continue }
      highest = max(highest, summaries[Int(page)].revision)
      pending += summaries[Int(page)].children
    }
    return highest
  }

  /// `bytes` begins with the page. Returns nil until its overflow pages have arrived too.
  private static func summarize(_ page: UInt64, _ bytes: UnsafeRawBufferPointer, _ meta: BoltMeta) -> Summary? {
    let pageCount: UInt64 = UInt64(bytes.u32(12)) + 1
    guard bytes.u64(0) == page, page + pageCount <= meta.highWater else { return Summary() }
    let nodeBytes: Int = Int(pageCount) * Int(meta.pageBytes)
    guard nodeBytes <= bytes.count else { return nil }
    let image: UnsafeRawBufferPointer = UnsafeRawBufferPointer(rebasing: bytes[..<nodeBytes])
    return (try? summarize(BoltNode(image, page: page), isRoot: page == meta.root)) ?? Summary()
  }

  private static func summarize(_ node: BoltNode, isRoot: Bool) throws(BoltError) -> Summary {
    var summary: Summary = Summary()
    guard node.isLeaf else {
      // The root leads to all buckets. Within the key bucket, only the last row matters.
      for place in (isRoot ? 0 : node.count - 1)..<node.count {
        summary.children.append(try node.branchElement(place).child)
      }
      return summary
    }
    summary.revision = try highestRevision(in: node)
    for place in 0..<node.count {
      let (flags, name, value) = try node.leafElement(place)
      guard flags & BoltPage.bucketFlag != 0 else { break }
      guard name.span.equals("key") || name.span.equals("meta"), value.count >= BoltPage.bucketBytes else {
        continue
      }
      if value.u64(0) != 0 {
        summary.children.append(value.u64(0))
      } else {
        let inline = try BoltNode(
          UnsafeRawBufferPointer(rebasing: value[BoltPage.bucketBytes...]), page: node.page)
        summary.revision = max(summary.revision, try highestRevision(in: inline))
      }
    }
    return summary
  }

  private static func highestRevision(in leaf: BoltNode) throws(BoltError) -> Int64 {
    var highest: Int64 = 0
    for place in 0..<leaf.count {
      let (_, key, value) = try leaf.leafElement(place)
      let isCompaction: Bool = key.span.equals("scheduledCompactRev") || key.span.equals("finishedCompactRev")
      highest = max(highest, RevisionKey.decode(isCompaction ? value : key)?.revision.main ?? 0)
    }
    return highest
  }
}
