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
