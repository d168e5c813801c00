// Preloaded: the process gets the signal STOP_SIGNAL at an exact step of a re-execution. A file in the folder FAULTS arms its step once.
//
// leaving: the loop has ended, and still owns the handler.    exec: just before exec.
// loading: in the next program, before `main`.                opening: the store is being opened.
// The file `crash` makes a thread other than the main one abort at its next fdatasync.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))

static int take(const char *step) {
  char path[4096];
  const char *target = getenv("STOP_PID");
  snprintf(path, sizeof path, "%s/%s", getenv("FAULTS"), step);
  return target && atoi(target) == getpid() && unlink(path) == 0;
}

static void reach(const char *step) {
  if (take(step)) kill(getpid(), atoi(getenv("STOP_SIGNAL")));
}

__attribute__((constructor)) static void load(void) {
  // The children that check an upgrade inherit the variable, and are left alone.
  char id[16];
  snprintf(id, sizeof id, "%d", getpid());
  setenv("STOP_PID", id, 0);
  reach("loading");
}

int sigaction(int number, const struct sigaction *action, struct sigaction *former) {
  if (number == SIGTERM || number == SIGINT) reach("leaving");
  return REAL(sigaction)(number, action, former);
}

int execvp(const char *name, char *const *arguments) {
  reach("exec");
  return REAL(execvp)(name, arguments);
}

int execve(const char *path, char *const *arguments, char *const *environment) {
  reach("exec");
  return REAL(execve)(path, arguments, environment);
}

int mdb_env_open(void *store, const char *path, unsigned flags, mode_t mode) {
  reach("opening");
  return REAL(mdb_env_open)(store, path, flags, mode);
}

int fdatasync(int descriptor) {
  if (gettid() != getpid() && take("crash")) abort();
  return REAL(fdatasync)(descriptor);
}
