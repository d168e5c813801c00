// Makes a process look like the main process of a systemd service, through LD_PRELOAD. CGROUP_FILE names the file that it reads in place
// of /proc/self/cgroup.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int (*next_open)(const char *, int, ...);

__attribute__((constructor)) static void announce(void) {
  char pid[16];
  snprintf(pid, sizeof pid, "%d", getpid());
  setenv("SYSTEMD_EXEC_PID", pid, 1);
}

int open(const char *path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  int mode = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, int) : 0;
  va_end(rest);
  if (!next_open) next_open = dlsym(RTLD_NEXT, "open");
  return next_open(strcmp(path, "/proc/self/cgroup") ? path : getenv("CGROUP_FILE"), flags, mode);
}
