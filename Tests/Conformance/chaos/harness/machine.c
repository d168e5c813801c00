// Preloaded into members and proxies: a disk, clocks and a network address that machine.py controls.
//
// Before a write to a file under CHAOS_VOLUME, the bytes that it replaces are appended to an undo journal named after the inode.
// fsync deletes the journal, and a power loss applies it. The real disk is never synced. Directory operations and truncations
// are durable at once.
//
// The library makes raw system calls and has no locks, so that it neither re-enters a sanitizer nor hides a race from it.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { BLOCK = 4096, PATH = 512 };

// The same layouts as SETTINGS and RECORD in machine.py.
struct settings { int64_t address, hangs, is_full, sync_milliseconds, ignores_sync, clock_seconds, uptime_seconds; };
struct record { int64_t offset, length, old_size, is_durable; char old_bytes[BLOCK]; };

static struct settings defaults;
static volatile struct settings *settings = &defaults;
static const char *volume, *journals;
static int (*next_clock_gettime)(clockid_t, struct timespec *);
static int (*next_cond_timedwait)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *);

__attribute__((constructor)) static void attach(void) {
  int file = open(getenv("CHAOS_SETTINGS"), O_RDONLY);
  settings = mmap(NULL, sizeof defaults, PROT_READ, MAP_SHARED, file, 0);
  if (settings == MAP_FAILED) abort();
  close(file);
  journals = getenv("CHAOS_JOURNALS");
  volume = getenv("CHAOS_VOLUME");
  next_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
  next_cond_timedwait = dlsym(RTLD_NEXT, "pthread_cond_timedwait");
}

// The disk

struct file { struct stat status; char link[32], journal[PATH]; };

static void sleep_milliseconds(long count) {
  syscall(SYS_nanosleep, &(struct timespec){count / 1000, count % 1000 * 1000000}, NULL);
}

static int is_on_volume(const char *path) { return volume && strncmp(path, volume, strlen(volume)) == 0; }

// Returns whether the descriptor belongs to the volume. If it does, blocks for as long as the disk hangs.
static int reach(int descriptor, struct file *file) {
  if (!volume || syscall(SYS_fstat, descriptor, &file->status) != 0) return 0;
  if (!S_ISREG(file->status.st_mode) && !S_ISDIR(file->status.st_mode)) return 0;
  char path[PATH] = {0};
  snprintf(file->link, sizeof file->link, "/proc/self/fd/%d", descriptor);
  if (syscall(SYS_readlinkat, AT_FDCWD, file->link, path, PATH - 1) < 0 || !is_on_volume(path)) return 0;
  while (settings->hangs) sleep_milliseconds(20);
  snprintf(file->journal, PATH, "%s/%lu", journals, file->status.st_ino);
  // An empty file may have reused the inode of a deleted one.
  if (file->status.st_size == 0) syscall(SYS_unlinkat, AT_FDCWD, file->journal, 0);
  return 1;
}

static int lacks_space(const struct file *file, off_t end) {
  if (!settings->is_full || end <= (file->status.st_size + BLOCK - 1) / BLOCK * BLOCK) return 0;
  errno = ENOSPC;
  return 1;
}

// One record per block, so that a power loss can tear a write.
static void record_undo(const struct file *file, off_t offset, off_t end, int is_durable) {
  int source = syscall(SYS_openat, AT_FDCWD, file->link, O_RDONLY | O_CLOEXEC);
  int journal = syscall(SYS_openat, AT_FDCWD, file->journal, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  // Overwrites the partial record that a killed process may have left.
  off_t place = syscall(SYS_lseek, journal, 0L, SEEK_END) / sizeof(struct record) * sizeof(struct record);
  for (off_t size = file->status.st_size; offset < end; place += sizeof(struct record)) {
    off_t boundary = (offset / BLOCK + 1) * BLOCK, stop = boundary < end ? boundary : end;
    struct record record = {offset, stop - offset, size, is_durable, {0}};
    syscall(SYS_pread64, source, record.old_bytes, record.length, offset);
    syscall(SYS_pwrite64, journal, &record, sizeof record, place);
    offset = stop;
    if (size < stop) size = stop;
  }
  syscall(SYS_close, source);
  syscall(SYS_close, journal);
}

// Returns whether the write may proceed. A negative offset stands for the file position.
static int admit(int descriptor, off_t offset, size_t count) {
  struct file file;
  if (!reach(descriptor, &file)) return 1;
  int flags = syscall(SYS_fcntl, descriptor, F_GETFL);
  if (offset < 0) offset = flags & O_APPEND ? file.status.st_size : syscall(SYS_lseek, descriptor, 0L, SEEK_CUR);
  if (lacks_space(&file, offset + count)) return 0;
  record_undo(&file, offset, offset + count, flags & O_DSYNC && !settings->ignores_sync);
  return 1;
}

ssize_t write(int descriptor, const void *bytes, size_t count) {
  return admit(descriptor, -1, count) ? syscall(SYS_write, descriptor, bytes, count) : -1;
}

ssize_t pwrite(int descriptor, const void *bytes, size_t count, off_t offset) {
  return admit(descriptor, offset, count) ? syscall(SYS_pwrite64, descriptor, bytes, count, offset) : -1;
}
ssize_t pwrite64(int, const void *, size_t, off64_t) __attribute__((alias("pwrite")));

ssize_t writev(int descriptor, const struct iovec *parts, int count) {
  size_t total = 0;
  for (int part = 0; part < count; part++) total += parts[part].iov_len;
  return admit(descriptor, -1, total) ? syscall(SYS_writev, descriptor, parts, count) : -1;
}

int fallocate(int descriptor, int mode, off_t offset, off_t length) {
  struct file file;
  if (reach(descriptor, &file) && lacks_space(&file, offset + length)) return -1;
  return syscall(SYS_fallocate, descriptor, mode, offset, length);
}

int ftruncate(int descriptor, off_t length) {
  struct file file;
  if (reach(descriptor, &file)) syscall(SYS_unlinkat, AT_FDCWD, file.journal, 0);
  return syscall(SYS_ftruncate, descriptor, length);
}

int fsync(int descriptor) {
  struct file file;
  if (!reach(descriptor, &file) || settings->ignores_sync) return 0;
  sleep_milliseconds(settings->sync_milliseconds);
  syscall(SYS_unlinkat, AT_FDCWD, file.journal, 0);
  return 0;
}
int fdatasync(int) __attribute__((alias("fsync")));

int statvfs(const char *path, struct statvfs *found) {
  int result = ((int (*)(const char *, struct statvfs *))dlsym(RTLD_NEXT, "statvfs"))(path, found);
  if (result == 0 && settings->is_full && is_on_volume(path)) found->f_bavail = found->f_bfree = 0;
  return result;
}

// The wall clock

int clock_gettime(clockid_t clock, struct timespec *now) {
  int result = next_clock_gettime ? next_clock_gettime(clock, now) : syscall(SYS_clock_gettime, clock, now);
  if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) now->tv_sec += settings->clock_seconds;
  if (clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_COARSE || clock == CLOCK_BOOTTIME) now->tv_sec += settings->uptime_seconds;
  return result;
}

int gettimeofday(struct timeval *now, void *zone) {
  int result = syscall(SYS_gettimeofday, now, zone);
  now->tv_sec += settings->clock_seconds;
  return result;
}

time_t time(time_t *copy) {
  struct timeval now;
  gettimeofday(&now, NULL);
  if (copy) *copy = now.tv_sec;
  return now.tv_sec;
}

// The kernel compares this deadline with the real clock.
int sem_timedwait(sem_t *semaphore, const struct timespec *deadline) {
  return sem_clockwait(semaphore, CLOCK_REALTIME, &(struct timespec){deadline->tv_sec - settings->clock_seconds, deadline->tv_nsec});
}

// The programs use it only with the monotonic clock.
int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *deadline) {
  return next_cond_timedwait(condition, mutex, &(struct timespec){deadline->tv_sec - settings->uptime_seconds, deadline->tv_nsec});
}

// The network: the source address tells a relay which process is connecting, even under TLS.

int connect(int descriptor, const struct sockaddr *target, socklen_t length) {
  if (target->sa_family == AF_INET) {
    struct sockaddr_in source = {.sin_family = AF_INET, .sin_addr = {htonl(settings->address)}};
    syscall(SYS_bind, descriptor, &source, sizeof source);
  }
  return syscall(SYS_connect, descriptor, target, length);
}
