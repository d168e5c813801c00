#include "cshim.h"
#include <fcntl.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static const char *next_path;
static char *const *next_arguments, *const *next_environment;
static volatile sig_atomic_t stop_signal;
static void (*loop_handler)(int);

// As if there were no handler.
static void end_by(int number) {
  signal(number, SIG_DFL);
  kill(getpid(), number);
}

// The loop learns of a signal only in its next turn, which a restart would take from it.
static void on_stop(int number) {
  stop_signal = number;
  loop_handler(number);
}

void cshim_restart_unless_stopped(void) {
  struct sigaction action;
  sigaction(SIGTERM, NULL, &action);
  if (action.sa_handler == SIG_DFL || action.sa_handler == SIG_IGN) return;
  loop_handler = action.sa_handler;
  action.sa_handler = on_stop;
  sigaction(SIGTERM, &action, NULL);
  sigaction(SIGINT, &action, NULL);
}

void cshim_restart(const char *path, char *const *arguments, char *const *environment) {
  signal(SIGTERM, SIG_DFL);
  signal(SIGINT, SIG_DFL);
  if (stop_signal != 0) {
    end_by(stop_signal);
    return;
  }
  // The store's engine keeps its file open across exec. It is among the first that a member opens.
  for (int descriptor = 3; descriptor < 4096; descriptor++) fcntl(descriptor, F_SETFD, FD_CLOEXEC);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
  execve(path, arguments, environment);
}

// It stays installed: several threads may meet the same damage at once. The first execve ends the others.
static void on_fault(int number, siginfo_t *info, void *context) {
  (void)context;
  // Sent by another process: no fault.
  if (info->si_code <= 0) {
    end_by(number);
    return;
  }
  // The fault may be a bug, so a copy of the process repeats it and ends by it. Not fork(), which takes locks.
  long copy = syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0);
  if (copy > 0) waitpid(copy, NULL, 0);
  if (copy != 0) cshim_restart(next_path, next_arguments, next_environment);
  signal(number, SIG_DFL);
}

// malloc aborts when the store's engine, misled by a damaged page, has written outside its memory.
static void on_abort(int number, siginfo_t *info, void *context) {
  (void)context;
  if (info->si_pid == getpid()) cshim_restart(next_path, next_arguments, next_environment);
  end_by(number);
}

void cshim_restart_after_fault(const char *path, char *const *arguments, char *const *environment) {
  next_path = path;
  next_arguments = arguments;
  next_environment = environment;
  struct sigaction action = {.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO | SA_ONSTACK};
  sigaction(SIGSEGV, &action, NULL);
  sigaction(SIGBUS, &action, NULL);
  action.sa_sigaction = on_abort;
  sigaction(SIGABRT, &action, NULL);
}
