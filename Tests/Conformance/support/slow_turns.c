// An overloaded machine, for LD_PRELOAD. While the file $SLOW_TURNS exists, each turn of an event loop is delayed. All timers of 100 ms
// then fire in the same turn, in the order in which they were set. The fault ends when the process executes its next stage.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <sys/time.h>
#include <unistd.h>

static const char *path;
static int (*next_loop)(void *, int);
static int (*next_add)(void *, const struct timeval *);
static __thread int is_slow, timers_in_turn;

__attribute__((constructor)) static void start(void) {
  next_loop = dlsym(RTLD_NEXT, "event_base_loop");
  next_add = dlsym(RTLD_NEXT, "event_add");
  path = getenv("SLOW_TURNS");
  unlink(path);
}

int event_base_loop(void *base, int flags) {
  is_slow = access(path, F_OK) == 0;
  timers_in_turn = 0;
  if (is_slow) usleep(120000);
  return next_loop(base, flags);
}

// libevent reads the clock once per turn, and fires timers with equal deadlines in any order.
int event_add(void *event, const struct timeval *timeout) {
  if (!is_slow || !timeout) return next_add(event, timeout);
  struct timeval offset = {.tv_usec = ++timers_in_turn}, later;
  timeradd(timeout, &offset, &later);
  return next_add(event, &later);
}
