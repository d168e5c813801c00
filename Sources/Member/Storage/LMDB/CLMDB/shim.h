#include <lmdb.h>

// Asks the processor to load `count` bytes that will be read soon. Any address may be named: a prefetch never faults.
static inline void clmdb_prefetch(const void *start, size_t count) {
  for (size_t offset = 0; offset < count; offset += 64) __builtin_prefetch((const char *)start + offset, 0, 2);
}

// `mdb_env_open`, but with the table of readers in shared memory if the system has room there. Every read transaction writes to that
// table through a map, and beside the store this would block the event loop for as long as the file system is frozen.
// LMDB derives the table's name from the store's, so the store is opened through a temporary link. The caller must hold the store's flock.
static inline int clmdb_open(MDB_env *environment, const char *path, unsigned flags) {
  extern char *mkdtemp(char *), *realpath(const char *, char *);
  extern int symlink(const char *, const char *), unlink(const char *), rmdir(const char *), close(int);
  extern int creat(const char *, mode_t), posix_fallocate(int, off_t, off_t);
  char directory[] = "/dev/shm/etcd-XXXXXX", link[32], table[32], target[4096];
  if (flags & MDB_NOLOCK || !realpath(path, target) || !mkdtemp(directory)) return mdb_env_open(environment, path, flags, 0600);
  __builtin_snprintf(link, sizeof link, "%s/db", directory);
  __builtin_snprintf(table, sizeof table, "%s/db-lock", directory);
  unsigned readers = 0;
  mdb_env_get_maxreaders(environment, &readers);
  const off_t header = 128, slot = 64;
  const int descriptor = creat(table, 0600);
  // A page that could not be allocated later would end the process.
  const int isReady = descriptor >= 0 && posix_fallocate(descriptor, 0, header + slot * readers) == 0 && symlink(target, link) == 0;
  if (descriptor >= 0) close(descriptor);
  const int code = mdb_env_open(environment, isReady ? link : path, flags, 0600);
  unlink(link);
  unlink(table);
  rmdir(directory);
  return code;
}

// True if all pages of a mapped range are in the page cache, so that reading them does not wait for the disk. Also true if that is unknown.
static inline _Bool clmdb_is_resident(const void *start, size_t count, size_t page) {
  extern int mincore(void *, size_t, unsigned char *);
  unsigned char flags[256];
  const char *end = (const char *)start + count;
  for (const char *next = (const char *)((size_t)start & ~(page - 1)); next < end; next += sizeof flags * page) {
    size_t pages = ((size_t)(end - next) + page - 1) / page;
    if (pages > sizeof flags) pages = sizeof flags;
    if (mincore((void *)next, pages * page, flags) != 0) return 1;
    for (size_t i = 0; i < pages; i++)
      if (!(flags[i] & 1)) return 0;
  }
  return 1;
}

// The same for each of the 64 pages from `start` on, as one bit each.
static inline unsigned long long clmdb_resident_bits(const void *start, size_t page) {
  extern int mincore(void *, size_t, unsigned char *);
  unsigned char flags[64];
  if (mincore((void *)start, sizeof flags * page, flags) != 0) return ~0ull;
  unsigned long long bits = 0;
  for (size_t i = 0; i < sizeof flags; i++) bits |= (unsigned long long)(flags[i] & 1) << i;
  return bits;
}

// Maps every page of a range into the process, and waits for the disk if necessary.
static inline void clmdb_touch(const void *start, size_t count, size_t page) {
  for (size_t offset = 0; offset < count; offset += page) (void)((const volatile char *)start)[offset];
}

// A clock that costs one instruction. Its rate is only roughly known: see `clmdb_ticks_per_microsecond`.
static inline unsigned long long clmdb_ticks(void) {
#if defined(__aarch64__)
  unsigned long long ticks;
  __asm__ volatile("mrs %0, cntvct_el0" : "=r"(ticks));
  return ticks;
#else
  return __builtin_readcyclecounter();
#endif
}

static inline unsigned long long clmdb_ticks_per_microsecond(void) {
#if defined(__aarch64__)
  unsigned long long rate;
  __asm__("mrs %0, cntfrq_el0" : "=r"(rate));
  return rate / 1000000 + 1;
#else
  return 3000;
#endif
}

// Waits for the file's writes that are in flight, then starts writing its dirty pages. This makes nothing durable.
static inline void clmdb_write_behind(int descriptor) {
  extern int sync_file_range(int, off_t, off_t, unsigned);
  const unsigned wait_before = 1, write = 2;
  sync_file_range(descriptor, 0, 0, wait_before | write);
}

// True if no other descriptor or mapping, in any process, refers to the file. The kernel grants a write lease only in that case.
static inline _Bool clmdb_is_only_user(int descriptor) {
  extern int fcntl(int, int, ...);
  const int set_signal = 10, set_lease = 1024, write_lock = 1, unlock = 2, ignored_signal = 23;  // SIGURG, instead of the fatal SIGIO
  if (fcntl(descriptor, set_signal, ignored_signal) != 0 || fcntl(descriptor, set_lease, write_lock) != 0) return 0;
  return fcntl(descriptor, set_lease, unlock) == 0;
}
