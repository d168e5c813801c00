import EtcdBase

/// Order-independent sums over the whole content of a store, or over the changes of one batch.
package struct StoreChecksums: Equatable, Sendable {
  /// Over the pairs of each small table, by the table's number.
  private var tables: [UInt64] = Array(repeating: 0, count: tableCount)
  /// Over the heads of all rows.
  private var heads: UInt64 = 0
  /// Over whole rows. A row counts in one cell of each group, chosen by its revision.
  private var cells: [UInt32] = Array(repeating: 0, count: groups * cellsPerGroup)

  /// These numbers are part of the file format. With one damaged row, one intact row in 16 million shares all its cells.
  private static let tableCount: Int = 10
  private static let groups: Int = 4
  private static let cellsPerGroup: Int = 64

  package init() {}

  package mutating func add(_ row: RowChecksum, at revision: Revision) { count(row, at: revision, sign: 1) }
  package mutating func subtract(_ row: RowChecksum, at revision: Revision) {
    count(row, at: revision, sign: .max)
  }

  private mutating func count(_ row: RowChecksum, at revision: Revision, sign: UInt64) {
    let place: UInt64 = Self.hash(revision)
    heads &+= Self.mix(place ^ UInt64(row.headAndKind)) &* sign
    let term: UInt32 = UInt32(truncatingIfNeeded: Self.mix(place &+ UInt64(row.whole)) &* sign)
    cells.withUnsafeMutableBufferPointer { cells in
      for group in 0..<Self.groups { cells[Self.cell(place, in: group)] &+= term }
    }
  }

  /// What a pair of a small table adds to the sum of that table.
  package static func term(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> UInt64 {
    var crc: CRC32C = CRC32C()
    crc.update(key)
    crc.update(value)
    return UInt64(crc.value)
  }

  package subscript(table table: UInt8) -> UInt64 {
    get { tables[Int(table)] }
    set { tables[Int(table)] = newValue }
  }

  package var sumOfTables: UInt64 { tables.reduce(0, &+) }

  package mutating func add(_ other: StoreChecksums) { merge(other, sign: 1) }
  package mutating func subtract(_ other: StoreChecksums) { merge(other, sign: .max) }

  private mutating func merge(_ other: StoreChecksums, sign: UInt64) {
    heads &+= other.heads &* sign
    Self.add(other.tables, times: sign, to: &tables)
    Self.add(other.cells, times: UInt32(truncatingIfNeeded: sign), to: &cells)
  }

  /// Through pointers, so that the loop is vectorized. Every commit runs it.
  @inline(__always)
  private static func add<Sum: FixedWidthInteger>(_ terms: [Sum], times sign: Sum, to sums: inout [Sum]) {
    terms.withUnsafeBufferPointer { terms in
      sums.withUnsafeMutableBufferPointer { sums in
        for place in 0..<min(sums.count, terms.count) { sums[place] &+= terms[place] &* sign }
      }
    }
  }

  // MARK: Comparing

  package func agreesInRows(with other: StoreChecksums) -> Bool { heads == other.heads && cells == other.cells }

  /// True if any difference is in the values of rows: no row is missing or misplaced, and all keys and all other tables are the same.
  package func differsOnlyInValues(from other: StoreChecksums) -> Bool {
    heads == other.heads && tables == other.tables
  }

  /// True if the row at `revision` may be the cause of a difference. This is true of every damaged row, and rarely of an intact one.
  package func blames(_ revision: Revision, comparedWith other: StoreChecksums) -> Bool {
    let place: UInt64 = Self.hash(revision)
    return (0..<Self.groups).allSatisfy {
      cells[Self.cell(place, in: $0)] != other.cells[Self.cell(place, in: $0)]
    }
  }

  // MARK: Hashing

  private static func hash(_ revision: Revision) -> UInt64 {
    mix(UInt64(bitPattern: revision.main) &* 0x9E37_79B9_7F4A_7C15 &+ UInt64(bitPattern: revision.sub))
  }

  private static func cell(_ hash: UInt64, in group: Int) -> Int {
    group &* cellsPerGroup &+ Int(truncatingIfNeeded: hash &>> UInt64(8 &* group)) & (cellsPerGroup - 1)
  }

  /// The finalizer of SplitMix64. Without it, two rows that changed places would keep the sum.
  static func mix(_ value: UInt64) -> UInt64 {
    var value: UInt64 = (value ^ value >> 30) &* 0xBF58_476D_1CE4_E5B9
    value = (value ^ value >> 27) &* 0x94D0_49BB_1331_11EB
    return value ^ value >> 31
  }
}

extension StoreChecksums {
  static let byteCount: Int = 8 + 8 * tableCount + 4 * groups * cellsPerGroup

  /// In the machine's byte order, as the rest of the store's file.
  var bytes: Bytes { ([heads] + tables).withUnsafeBytes { Bytes($0) } + cells.withUnsafeBytes { Bytes($0) } }

  /// - Parameter bytes: exactly `byteCount`.
  init(_ bytes: UnsafeRawBufferPointer) {
    let border: Int = 8 + 8 * Self.tableCount
    heads = bytes.loadUnaligned(as: UInt64.self)
    tables.withUnsafeMutableBytes { $0.copyMemory(from: UnsafeRawBufferPointer(rebasing: bytes[8..<border])) }
    cells.withUnsafeMutableBytes { $0.copyMemory(from: UnsafeRawBufferPointer(rebasing: bytes[border...])) }
  }
}
