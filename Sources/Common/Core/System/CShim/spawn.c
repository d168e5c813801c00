#include "cshim.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

// See ChildTraits.swift.
enum { OWN_SESSION = 1, DIES_WITH_PARENT = 2, KEEPS_DESCRIPTORS = 4, HOLDS_SIGNALS = 8, OWNS_ORPHANS = 32 };

static void reset_signals(int traits) {
  for (int number = 1; number < NSIG; number++) {
    struct sigaction action;
    if (sigaction(number, NULL, &action) != 0 || action.sa_handler == SIG_DFL) continue;
    // nohup, and a shell for its background jobs, ignore these for all descendants.
    if (action.sa_handler == SIG_IGN && (number == SIGHUP || number == SIGINT || number == SIGQUIT)) continue;
    sigaction(number, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
  }
  sigset_t held;
  sigemptyset(&held);
  if (traits & HOLDS_SIGNALS) {
    sigaddset(&held, SIGHUP);
    sigaddset(&held, SIGUSR2);
  }
  sigprocmask(SIG_SETMASK, &held, NULL);
}

// Runs between vfork and exec, so it may make only system calls. All of `copies`, and `errors`, are above `count`.
__attribute__((noinline, noreturn)) static void become(char *const *arguments, char *const *environment, const int *copies, int count,
                                                       int traits, pid_t parent, int errors) {
  if (traits & OWN_SESSION) setsid();
  if (traits & DIES_WITH_PARENT) {
    cshim_die_with_parent();
    if (getppid() != parent) _exit(1);
  }
  int is_ready = 1;
  for (int number = 0; number < count && is_ready; number++) is_ready = dup2(copies[number], number) >= 0;
  // Not all descriptors are close-on-exec: those of libcurl, and ports that are kept for an upgrade.
  if (is_ready && !(traits & KEEPS_DESCRIPTORS) && (is_ready = dup3(errors, count, O_CLOEXEC) >= 0)) {
    errors = count;
    closefrom(count + 1);
  }
  if (is_ready) {
    reset_signals(traits);
    // execvpe gives a file of an unknown format to the shell, which suits a script, but not a damaged copy of this program.
    if (traits & HOLDS_SIGNALS && strchr(arguments[0], '/')) execve(arguments[0], arguments, environment);
    else execvpe(arguments[0], arguments, environment);
  }
  const int error = errno;
  _exit(write(errors, &error, sizeof error) < 0 ? 126 : 127);
}

// The original may have the number that another descriptor is to get. One that is not open becomes /dev/null.
static int copy_above(int count, int descriptor) {
  int copy = fcntl(descriptor, F_DUPFD_CLOEXEC, count + 1);
  if (copy >= 0 || errno != EBADF) return copy;
  const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
  if (null < 0) return -1;
  copy = fcntl(null, F_DUPFD_CLOEXEC, count + 1);
  close(null);
  return copy;
}

// posix_spawn cannot set the parent-death signal, and fork would copy the page tables of a large member.
__attribute__((noinline)) static pid_t start(char *const *arguments, char *const *environment, const int *copies, int count, int traits) {
  // No handler of this process may run in the child, which shares its memory.
  sigset_t all, former;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &former);
  const pid_t parent = getpid(), child = vfork();
  if (child == 0) become(arguments, environment, copies, count, traits, parent, copies[count]);
  pthread_sigmask(SIG_SETMASK, &former, NULL);
  return child;
}

int cshim_spawn(char *const *arguments, char *const *environment, const int *descriptors, int count, int traits, pid_t *child) {
  int errors[2];
  if (pipe2(errors, O_CLOEXEC) != 0) return errno;
  if (traits & OWNS_ORPHANS) prctl(PR_SET_CHILD_SUBREAPER, 1);
  int error = 0, copies[count + 1];
  for (int number = 0; number <= count; number++) {
    copies[number] = copy_above(count, number < count ? descriptors[number] : errors[1]);
    if (copies[number] < 0) error = errno;
  }
  *child = error ? -1 : start(arguments, environment, copies, count, traits);
  if (!error && *child < 0) error = errno;
  for (int number = 0; number <= count; number++) {
    if (copies[number] >= 0) close(copies[number]);
  }
  close(errors[1]);
  while (read(errors[0], &error, sizeof error) < 0 && errno == EINTR) {}
  close(errors[0]);
  while (error && *child > 0 && waitpid(*child, NULL, 0) < 0 && errno == EINTR) {}
  return error;
}

void cshim_die_with_parent(void) { prctl(PR_SET_PDEATHSIG, SIGKILL); }
