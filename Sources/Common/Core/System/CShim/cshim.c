#include "cshim.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <malloc.h>
#include <sched.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

int cshim_accept4(int fd, struct sockaddr *address, socklen_t *length) {
  return accept4(fd, address, length, SOCK_NONBLOCK | SOCK_CLOEXEC);
}
int cshim_eventfd(void) { return eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC); }
int cshim_fallocate(int fd, off_t offset, off_t length) {
  int result;
  do result = fallocate(fd, 0, offset, length);
  while (result == -1 && errno == EINTR);
  return result;
}
int cshim_flock_exclusive(int fd) { return flock(fd, LOCK_EX | LOCK_NB); }
int cshim_flock_shared(int fd) { return flock(fd, LOCK_SH | LOCK_NB); }
int cshim_open(const char *path, int flags, mode_t mode) { return open(path, flags | O_CLOEXEC, mode); }
int cshim_set_direct(int fd, int is_direct) {
  struct statfs system;
  if (is_direct && (fstatfs(fd, &system) != 0 || (system.f_type != EXT4_SUPER_MAGIC && system.f_type != XFS_SUPER_MAGIC))) return -1;
  int flags = fcntl(fd, F_GETFL);
  return flags < 0 ? -1 : fcntl(fd, F_SETFL, is_direct ? flags | O_DIRECT : flags & ~O_DIRECT);
}
int cshim_processor_count(void) {
  cpu_set_t set;
  return sched_getaffinity(0, sizeof set, &set) == 0 ? CPU_COUNT(&set) : 1;
}
void cshim_name_thread(const char *name) { prctl(PR_SET_NAME, name, 0, 0, 0); }
int64_t cshim_monotonic_now(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return (int64_t)t.tv_sec * 1000000000 + t.tv_nsec;
}
int64_t cshim_realtime_now(void) {
  struct timespec t;
  clock_gettime(CLOCK_REALTIME, &t);
  return (int64_t)t.tv_sec * 1000000000 + t.tv_nsec;
}
void cshim_trim_heap(void) {
  cshim_block_trim();
  malloc_trim(0);
}

// glibc raises its thresholds when a mapped block is freed; see mallopt(3). Setting them directly would keep them from rising further.
void cshim_reuse_blocks(size_t bytes) {
  void *volatile block = malloc(bytes);
  free(block);
}
struct cshim_heap cshim_heap(void) {
  struct mallinfo2 info = mallinfo2();
  struct cshim_heap heap = {info.uordblks + info.hblkhd, info.fordblks, info.arena, info.hblkhd};
  return heap;
}
