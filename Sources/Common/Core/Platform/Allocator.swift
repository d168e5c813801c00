import CEtcdShim

package enum Allocator {
  /// Trades memory for latency from now on. Without this, page faults take half the time of a large reply, during which other clients wait.
  package static func reuseBlocks(upTo bytes: Int) { cshim_reuse_blocks(bytes) }
}
