import EtcdBase

extension Limits.Scrub {
  /// Highest rate at which a scrub reads from the disk: half the bandwidth of a basic cloud volume. A lower rate would keep the store from
  /// reusing pages for longer.
  static var diskBytesPerSecond: Int { 64 * 1024 * 1024 }
  /// Bytes between two checks of that rate.
  static var pacedBytes: Int { 1024 * 1024 }
}

extension Limits.WAL {
  /// The most that one direct write carries. See `DirectAppender`.
  static var directWriteBytes: Int { 2 * 1024 * 1024 }
  /// A write below this size initializes the blocks ahead of it. For larger ones, writing each block twice would cost too much bandwidth.
  static var paddedWriteBytes: Int { 16 * 1024 }
  /// The bytes that it initializes. They take a millisecond on a basic cloud volume.
  static var paddingBytes: Int { 128 * 1024 }
}
