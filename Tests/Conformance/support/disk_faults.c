// Preloaded: makes the syncs of a process fail with EIO once the file named by DISK_FAULT is there.
// While the file named by META_FAULT is there, LMDB cannot write its meta page, as on a full disk that copies on write.
// While the file named by SHORT_FAULT is there, large writes to the store are cut short although 1 MB is free, as on a nearly full ext4.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/uio.h>
#include <unistd.h>

static int is_set(const char *fault) {
  const char *path = getenv(fault);
  return path && access(path, F_OK) == 0;
}

int fdatasync(int descriptor) {
  if (is_set("DISK_FAULT")) { errno = EIO; return -1; }
  return ((int (*)(int))dlsym(RTLD_NEXT, "fdatasync"))(descriptor);
}

int fsync(int descriptor) {
  if (is_set("DISK_FAULT")) { errno = EIO; return -1; }
  return ((int (*)(int))dlsym(RTLD_NEXT, "fsync"))(descriptor);
}

// LMDB writes that page through a descriptor of its own.
static ssize_t write_at(int descriptor, const void *bytes, size_t count, off_t offset) {
  if (fcntl(descriptor, F_GETFL) & O_DSYNC && is_set("META_FAULT")) { errno = ENOSPC; return -1; }
  return ((ssize_t (*)(int, const void *, size_t, off_t))dlsym(RTLD_NEXT, "pwrite64"))(descriptor, bytes, count, offset);
}

ssize_t pwrite(int, const void *, size_t, off_t) __attribute__((alias("write_at")));
ssize_t pwrite64(int, const void *, size_t, off64_t) __attribute__((alias("write_at")));

ssize_t writev(int descriptor, const struct iovec *parts, int count) {
  if (count > 1 && is_set("SHORT_FAULT")) count = 1;
  return ((ssize_t (*)(int, const struct iovec *, int))dlsym(RTLD_NEXT, "writev"))(descriptor, parts, count);
}

int fallocate(int descriptor, int mode, off_t offset, off_t length) {
  if (length > 1000000 && is_set("SHORT_FAULT")) { errno = ENOSPC; return -1; }
  return ((int (*)(int, int, off_t, off_t))dlsym(RTLD_NEXT, "fallocate"))(descriptor, mode, offset, length);
}
