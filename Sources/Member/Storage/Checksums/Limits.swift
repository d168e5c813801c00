import EtcdBase

extension Limits.Scrub {
  /// Row checksums in one block of memory. Removing a row moves at most this many, 16 KiB.
  static var rowsPerBlock: Int { 1_024 }
}
