// Preloaded: faults of a machine, switched by files in the folder FAULTS while a process runs. `clock` holds the seconds by which its clock
// is ahead, `sync` and `fsync` the milliseconds that each fdatasync and fsync takes longer.
// While `hang` holds 1 no sync returns, and while `readonly` does, each fails.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

static long fault(const char *name) {
  char path[4096];
  const char *folder = getenv("FAULTS");
  if (!folder || snprintf(path, sizeof path, "%s/%s", folder, name) >= (int)sizeof path) return 0;
  FILE *file = fopen(path, "r");
  if (!file) return 0;
  long value = 0;
  if (fscanf(file, "%ld", &value) != 1) value = 0;
  fclose(file);
  return value;
}

int clock_gettime(clockid_t clock, struct timespec *time) {
  static int (*real)(clockid_t, struct timespec *);
  if (!real) real = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
  int result = real(clock, time);
  if (result == 0 && clock == CLOCK_REALTIME) time->tv_sec += fault("clock");
  return result;
}

static int sync_with(const char *name, int descriptor) {
  while (fault("hang")) usleep(20000);
  if (fault("readonly")) { errno = EROFS; return -1; }
  return ((int (*)(int))dlsym(RTLD_NEXT, name))(descriptor);
}

int fdatasync(int descriptor) {
  usleep(fault("sync") * 1000);
  return sync_with("fdatasync", descriptor);
}

int fsync(int descriptor) {
  usleep(fault("fsync") * 1000);
  return sync_with("fsync", descriptor);
}
