import EtcdBase
import Glibc

/// The checksum of every row of a store, in memory and in order of revision. A row takes 16 bytes.
///
/// Rows are appended at the end and removed anywhere, so they are kept in blocks. A removed row is only marked until half of its block is
/// removed. Used by one thread at a time.
package final class RowTable {
  /// Valid until a row is removed.
  package struct Position {
    fileprivate var block: Int
    fileprivate var entry: Int
  }

  private struct Entry {
    /// See `Block.offset(of:)`.
    let offset: UInt64
    var checksum: RowChecksum
  }

  private struct Block {
    /// No row of this block is below it, and all rows of earlier blocks are.
    let base: Revision
    /// Not an array: a lookup must not change reference counts.
    var entries: UnsafeMutablePointer<Entry>
    var capacity: Int
    var count: Int = 0
    var removed: Int = 0

    /// The distance from `base` in the order of revisions, as 32 bits each for main and sub. Nil if it does not fit.
    @inline(__always)
    func offset(of revision: Revision) -> UInt64? {
      let main: UInt64 = UInt64(bitPattern: revision.main &- base.main)
      let sub: UInt64 = UInt64(bitPattern: main == 0 ? revision.sub &- base.sub : revision.sub)
      return (main | sub) >> 32 == 0 ? main << 32 | sub : nil
    }

    func revision(at entry: Int) -> Revision {
      let (main, sub): (Int64, Int64) = (
        Int64(entries[entry].offset >> 32), Int64(entries[entry].offset & 0xFFFF_FFFF)
      )
      return Revision(main: base.main &+ main, sub: main == 0 ? base.sub &+ sub : sub)
    }

    /// A binary search that skips ahead once it meets the right transaction, whose rows are consecutive until a compaction.
    func search(_ offset: UInt64) -> Int? {
      var (low, high, maySkip) = (0, count, true)
      while low < high {
        let middle = (low &+ high) >> 1
        let found = entries[middle].offset
        if found == offset { return middle }
        if maySkip, found >> 32 == offset >> 32 {
          let guess = middle &+ Int(truncatingIfNeeded: offset &- found)
          if guess >= low, guess < high, entries[guess].offset == offset { return guess }
          maySkip = false
        }
        if found < offset { low = middle &+ 1 } else { high = middle }
      }
      return nil
    }

    mutating func resize(to capacity: Int) {
      entries = RowTable.allocate(capacity, replacing: entries)
      self.capacity = capacity
    }
  }

  private var blocks: [Block] = []
  /// The block of the last lookup. Lists mostly read rows that were written together.
  private var recent: Int = 0

  package init() {}
  deinit { for block in blocks { free(block.entries) } }

  private static func allocate(_ count: Int, replacing old: UnsafeMutableRawPointer? = nil)
    -> UnsafeMutablePointer<Entry>
  {
    guard let memory = realloc(old, count * MemoryLayout<Entry>.stride) else {
      broken("no memory for the checksums of \(count) rows")
    }
    return memory.bindMemory(to: Entry.self, capacity: count)
  }

  // MARK: Changes

  /// `revision` must be above every revision in the table.
  package func append(_ checksum: RowChecksum, at revision: Revision) {
    let fitting: UInt64? = blocks.last.flatMap { $0.count < $0.capacity ? $0.offset(of: revision) : nil }
    if fitting == nil {
      let capacity: Int = Limits.Scrub.rowsPerBlock
      blocks.append(Block(base: revision, entries: Self.allocate(capacity), capacity: capacity))
    }
    let last: Int = blocks.count - 1
    (blocks[last].entries + blocks[last].count).initialize(to: Entry(offset: fitting ?? 0, checksum: checksum))
    blocks[last].count += 1
  }

  /// Nil if there is no such row.
  package func remove(at revision: Revision) -> RowChecksum? {
    guard let found: Position = position(of: revision) else { return nil }
    let checksum: RowChecksum = self[found]
    blocks[found.block].entries[found.entry].checksum.markRemoved()
    blocks[found.block].removed += 1
    if blocks[found.block].removed * 2 > blocks[found.block].count { shrink(found.block) }
    return checksum
  }

  private func shrink(_ place: Int) {
    var block: Block = blocks[place]
    var kept: Int = 0
    for entry in 0..<block.count where !block.entries[entry].checksum.isRemoved {
      block.entries[kept] = block.entries[entry]
      kept += 1
    }
    if kept == 0 { return free(blocks.remove(at: place).entries) }
    (block.count, block.removed) = (kept, 0)
    if place < blocks.count - 1 { block.resize(to: kept) }
    blocks[place] = block
  }

  /// Returns the number of rows that were marked.
  package func markSuspects(where isSuspect: (Revision) -> Bool) -> Int {
    var count: Int = 0
    for block in blocks {
      for entry in 0..<block.count where isSuspect(block.revision(at: entry)) {
        block.entries[entry].checksum.markSuspect()
        count += 1
      }
    }
    return count
  }

  // MARK: Lookups

  /// Costs one step for each block.
  package var count: Int { blocks.reduce(0) { $0 + $1.count - $1.removed } }

  package subscript(position: Position) -> RowChecksum {
    blocks[position.block].entries[position.entry].checksum
  }
  package func revision(at position: Position) -> Revision {
    blocks[position.block].revision(at: position.entry)
  }

  package func checksum(at revision: Revision) -> RowChecksum? { position(of: revision).map { self[$0] } }

  @inline(__always)
  private func position(of revision: Revision) -> Position? {
    guard let place: Int = block(of: revision) else { return nil }
    let block: Block = blocks[place]
    guard let offset: UInt64 = block.offset(of: revision) else { return nil }
    // Most transactions change one key. Until a compaction, the row's position then is its distance from the base.
    var entry: Int = Int(truncatingIfNeeded: offset >> 32 &+ offset & 0xFFFF_FFFF)
    if entry >= block.count || block.entries[entry].offset != offset {
      guard let found = block.search(offset) else { return nil }
      entry = found
    }
    return block.entries[entry].checksum.isRemoved ? nil : Position(block: place, entry: entry)
  }

  /// The last block whose base is not above `revision`.
  @inline(__always)
  private func block(of revision: Revision) -> Int? {
    let count: Int = blocks.count
    if recent < count, blocks[recent].base <= revision,
      recent + 1 == count || revision < blocks[recent + 1].base
    {
      return recent
    }
    let behind: Int = blocks.lowerBound { $0.base <= revision }
    guard behind > 0 else { return nil }
    recent = behind - 1
    return recent
  }

  /// The first row that is not below `revision`.
  package func first(from revision: Revision) -> Position? {
    guard let place: Int = block(of: revision) else { return firstRow(from: Position(block: 0, entry: 0)) }
    let block: Block = blocks[place]
    let entry: Int = (0..<block.count).lowerBound { block.revision(at: $0) < revision }
    return firstRow(from: Position(block: place, entry: entry))
  }

  /// At most `count` rows that are spread over the whole table, and differ with each round.
  package func sample(_ count: Int, round: UInt64) -> [Revision] {
    let count: Int = min(count, blocks.count * 4)
    return (0..<count).compactMap { number in
      let random: UInt64 = StoreChecksums.mix(round &* UInt64(count) &+ UInt64(number))
      let block: Block = blocks[Int(random >> 32) % blocks.count]
      let entry: Int = Int(random & 0xFFFF_FFFF) % block.count
      return block.entries[entry].checksum.isRemoved ? nil : block.revision(at: entry)
    }
  }

  package func next(after position: Position) -> Position? {
    firstRow(from: Position(block: position.block, entry: position.entry + 1))
  }

  private func firstRow(from start: Position) -> Position? {
    var position: Position = start
    while position.block < blocks.count {
      if position.entry >= blocks[position.block].count {
        position = Position(block: position.block + 1, entry: 0)
      } else if self[position].isRemoved {
        position.entry += 1
      } else {
        return position
      }
    }
    return nil
  }
}
