#include <lmdb.h>

// Asks the processor to load `count` bytes that will be read soon. Any address may be named: a prefetch never faults.
static inline void clmdb_prefetch(const void *start, size_t count) {
  for (size_t offset = 0; offset < count; offset += 64) __builtin_prefetch((const char *)start + offset, 0, 2);
}
