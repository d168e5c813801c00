#include "cshim.h"
#include <signal.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// SIGTERM and SIGINT must end the process whenever they arrive. Only the main thread takes them, and it is always in one of three states:
//
// - Without an event loop, the handler ends the process. The default action would not do: the kernel skips it for PID 1.
// - With a loop, the handler records the signal and passes it on. The loop may never have another turn, so each exec checks the record.
// - During exec there is no handler. PID 1 blocks the signals, which keeps them pending for the next program. Any other process has the
//   default action.
//
// Everything here is async-signal-safe, because a repair may begin in the handler of a memory fault.

enum { PARK_WAIT_MILLISECONDS = 5000 };

static atomic_int recorded, must_park, is_parked;
static void (*loop_handler)(int);

static void change_mask(int how) {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(how, &signals, NULL);
}

static void handle(int number, void (*handler)(int)) {
  struct sigaction action = {.sa_handler = handler, .sa_flags = SA_RESTART};
  sigfillset(&action.sa_mask);
  sigaction(number, &action, NULL);
}

static void deliver_to(void (*handler)(int)) {
  handle(SIGTERM, handler);
  handle(SIGINT, handler);
  change_mask(SIG_UNBLOCK);
}

void cshim_stop_exit(int number) {
  deliver_to(SIG_DFL);
  raise(number);
  _exit(0);
}

void cshim_stop_at_once(void) {
  must_park = 0;
  deliver_to(cshim_stop_exit);
}

static void record(int number) {
  recorded = number;
  loop_handler(number);
}

void cshim_stop_through_loop(void) {
  struct sigaction action;
  sigaction(SIGTERM, NULL, &action);
  loop_handler = action.sa_handler;
  deliver_to(record);
}

static void sleep_briefly(void) { nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL); }

static void park(int number) {
  (void)number;
  is_parked = 1;
  while (must_park) sleep_briefly();
  is_parked = 0;
}

// An exec in another thread could kill the main thread after it has taken a signal and before it has recorded it. So the main thread waits
// in a handler, with all signals blocked.
static void park_main_thread(void) {
  must_park = 1;
  handle(SIGRTMIN, park);
  syscall(SYS_tgkill, getpid(), getpid(), SIGRTMIN);
  for (int waited = 0; !is_parked && waited < PARK_WAIT_MILLISECONDS; waited++) sleep_briefly();
}

int cshim_stop_prepare_exec(void) {
  if (syscall(SYS_gettid) != getpid() && !must_park) park_main_thread();
  if (getpid() != 1) deliver_to(SIG_DFL);
  else change_mask(SIG_BLOCK);
  return recorded;
}
