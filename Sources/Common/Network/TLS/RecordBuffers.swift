import CEtcdOpenSSL
import CEtcdShim
import Glibc

/// OpenSSL allocates a buffer for each record and frees it afterwards, which keeps idle connections small.
package enum RecordBuffers {
  /// Takes these buffers from the block cache. It has no effect once OpenSSL has allocated anything.
  package static func useBlockCache() {
    CRYPTO_set_mem_functions(
      { bytes, _, _ in (16_384..<17_408).contains(bytes) ? cshim_block_allocate(bytes) : malloc(bytes) },
      { block, bytes, _, _ in realloc(block, bytes) }, { block, _, _ in cshim_block_free(block) })
  }
}
