import EtcdBase
import EtcdStateMachine
import EtcdWire

extension StateMachine {
  /// A hash of the current v3 keys, leases and users, whichever tool has restored them. It reads every value. Nil if one is damaged.
  package func contentHash() -> UInt64? {
    var checksum = CRC32C()
    // Small pages, because a value may have megabytes.
    var request = RangeRequest(key: [0], rangeEnd: [0], limit: 64)
    while let page = try? store.range(request) {
      for pair in page.kvs { checksum.update(pair.encoded()) }
      guard page.more, let last = page.kvs.last else {
        return UInt64(checksum.value) &+ lessor.digest &+ auth.digest
      }
      request.key = last.key + [0]
    }
    return nil
  }
}
