import EtcdBackend
import EtcdBase

extension Store {
  /// A hash of the keys that exist now, with their values, revisions and leases. Nil if a row is damaged.
  ///
  /// It is a sum, so that the rows can be read in the order of the file. In key order, a store larger than memory would cost a random disk
  /// read for each key.
  package func currentPairsHash() -> UInt64? {
    let before: Int = damagedReads
    var sum: UInt64 = 0
    backend.scanRows(from: Revision(main: 0), through: Revision(main: .max, sub: .max)) { revision, _, record in
      let key: UnsafeRawBufferPointer = StoredRecord(record).summary.key
      guard !key.isEmpty, index.current(key)?.modified == revision else { return true }
      var checksum: CRC32C = CRC32C()
      checksum.update(record)
      // A CRC is linear, so two changes could cancel out in a plain sum.
      var mixer: SeededRandom = SeededRandom(seed: UInt64(checksum.value))
      sum &+= mixer.next()
      return true
    }
    return damagedReads == before ? sum : nil
  }
}
