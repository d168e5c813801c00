import EtcdDisk
import EtcdWAL
import EtcdWire

extension BackupFile {
  /// Reads a file of entries. Throws `WALError` or `BackupError` if a byte changed, or if an entry is missing that the name promises.
  ///
  /// - Parameter receive: gets each record.
  package func checkLog(_ source: any DiskFile, _ receive: (AppliedLogReader.Record) -> Void = { _ in }) throws
  {
    let reader = AppliedLogReader(source)
    var expected = first
    while let record = try reader.next() {
      receive(record)
      guard case .entry(let entry) = record else { continue }
      guard entry.index == expected else { throw BackupError("entry \(expected) is missing") }
      expected += 1
    }
    guard expected == last + 1 else { throw BackupError("entries \(expected) to \(last) are missing") }
    guard try !reader.isTorn && reader.offset == source.size() else {
      throw BackupError("the end is damaged, behind entry \(last)")
    }
  }
}
