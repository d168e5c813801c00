import EtcdBase

extension Limits.Server {
  /// Freed blocks up to this size are reused, which covers a page of a list or a batch of large writes. Each heap of the allocator then
  /// keeps up to twice this much free memory.
  static var reusedBlockBytes: Int { 8 << 20 }
}
