// Faults at exact steps of a state transfer, through LD_PRELOAD.
//
// STALLED_ROWS=N: a thread that sends a store of N rows stalls for seven seconds in the middle of each pass over it.
// CRASH_AT_INSTALL: the process is killed when a received store is about to replace its own.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

enum { MDB_NEXT = 8 };

int mdb_cursor_get(void *cursor, void *key, void *value, int operation) {
  static __thread int steps;
  int (*real)(void *, void *, void *, int) = dlsym(RTLD_NEXT, "mdb_cursor_get");
  const char *rows = getenv("STALLED_ROWS");
  char thread[16];
  if (rows && operation == MDB_NEXT && ++steps % atoi(rows) == atoi(rows) / 2 && prctl(PR_GET_NAME, thread) == 0 &&
      strcmp(thread, "etcd-send") == 0) {
    fputs("the disk stalls\n", stderr);
    sleep(7);
  }
  return real(cursor, key, value, operation);
}

int rename(const char *from, const char *to) {
  int (*real)(const char *, const char *) = dlsym(RTLD_NEXT, "rename");
  const char *suffix = strstr(from, ".snap.db");
  if (getenv("CRASH_AT_INSTALL") && suffix && strcmp(suffix, ".snap.db") == 0) kill(getpid(), SIGKILL);
  return real(from, to);
}
