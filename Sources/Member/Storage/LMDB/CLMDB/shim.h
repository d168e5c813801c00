#include <lmdb.h>

// Asks the processor to load `count` bytes that will be read soon. Any address may be named: a prefetch never faults.
static inline void clmdb_prefetch(const void *start, size_t count) {
  for (size_t offset = 0; offset < count; offset += 64) __builtin_prefetch((const char *)start + offset, 0, 2);
}

// Releases the flock on a store. Closing its descriptor would not while a child process that is being started still has a copy.
// <sys/file.h> is not included, because Swift would then attribute the system's types to this module.
static inline void clmdb_unlock(int descriptor) {
  extern int flock(int, int);
  const int unlock = 8;  // LOCK_UN
  flock(descriptor, unlock);
}
