#include "cshim.h"
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

// Everything on the way from a signal handler to exec is async-signal-safe, and reads only memory that was prepared before.

// A descriptor that the next program gets. The file's identity shows whether the number was closed and reused meanwhile.
struct kept { int descriptor; dev_t device; ino_t inode; struct kept *next; };

static struct kept *_Atomic kept_descriptors;
static int program = -1;
static const char *program_path;
static char *const *next_arguments, *const *crash_environment;
static char *crash_digits;
static atomic_flag is_restarting = ATOMIC_FLAG_INIT;

// As if there were no handler.
static void end_by(int number) {
  signal(number, SIG_DFL);
  kill(getpid(), number);
}

void cshim_restart_keep(int descriptor) {
  struct stat file;
  if (fstat(descriptor, &file) != 0) return;
  struct kept *kept = malloc(sizeof *kept);
  if (kept == NULL) return;
  *kept = (struct kept){descriptor, file.st_dev, file.st_ino, kept_descriptors};
  kept_descriptors = kept;
}

int cshim_restart_prepare(int descriptor, const char *path, char *const *arguments) {
  kept_descriptors = NULL;
  // O_PATH, because the permission to execute a file does not include reading it.
  if (descriptor < 0) descriptor = open("/proc/self/exe", O_PATH | O_CLOEXEC);
  if (descriptor < 0 && path != NULL) descriptor = open(path, O_PATH | O_CLOEXEC);
  if (descriptor < 0) return -1;
  fcntl(descriptor, F_SETFD, FD_CLOEXEC);
  cshim_restart_keep(descriptor);
  program_path = path;
  next_arguments = arguments;
  return program = descriptor;
}

// The store's engine opens its file without O_CLOEXEC. If that descriptor survived, its lock would shut out the next program.
static void close_others_on_exec(void) {
  if (syscall(SYS_close_range, 3, ~0U, CLOSE_RANGE_CLOEXEC) != 0) {
    // Before Linux 5.11. Some container runtimes allow 2^30 descriptors, which would take minutes to try.
    struct rlimit limit = {.rlim_cur = RLIM_INFINITY};
    getrlimit(RLIMIT_NOFILE, &limit);
    int end = limit.rlim_cur < 1 << 22 ? (int)limit.rlim_cur : 1 << 22;
    for (int descriptor = 3; descriptor < end; descriptor++) fcntl(descriptor, F_SETFD, FD_CLOEXEC);
  }
  for (struct kept *kept = kept_descriptors; kept != NULL; kept = kept->next) {
    struct stat file;
    if (fstat(kept->descriptor, &file) == 0 && file.st_dev == kept->device && file.st_ino == kept->inode) {
      fcntl(kept->descriptor, F_SETFD, 0);
    }
  }
}

const char *cshim_restart_path(void) {
  struct stat running, named;
  int is_at_its_path = program_path != NULL && fstat(program, &running) == 0 && stat(program_path, &named) == 0 &&
                       running.st_dev == named.st_dev && running.st_ino == named.st_ino;
  return is_at_its_path ? program_path : "/proc/self/exe";
}

static void execute(char *const *environment) {
  close_others_on_exec();
  // These two would end the next program before it has handlers. It unblocks them itself.
  sigset_t held;
  sigemptyset(&held);
  sigaddset(&held, SIGHUP);
  sigaddset(&held, SIGUSR2);
  // See stop.c.
  if (getpid() == 1) {
    sigaddset(&held, SIGTERM);
    sigaddset(&held, SIGINT);
  }
  sigprocmask(SIG_SETMASK, &held, NULL);
  execve(cshim_restart_path(), next_arguments, environment);
  // The file has been replaced, and there is no /proc.
  syscall(SYS_execveat, program, "", next_arguments, environment, AT_EMPTY_PATH);
}

static void restart(char *const *environment, int crash_signal) {
  // Several threads may meet the same damage at once. The exec of the first one ends the others.
  while (atomic_flag_test_and_set(&is_restarting)) nanosleep(&(struct timespec){.tv_nsec = 10000000}, NULL);
  if (crash_signal != 0) {
    crash_digits[0] = '0' + crash_signal / 10;
    crash_digits[1] = '0' + crash_signal % 10;
  }
  int stop_signal = cshim_stop_prepare_exec();
  if (stop_signal == 0) execute(environment);
  // PID 1 would report success after a crash.
  else if (crash_signal == 0 || getpid() != 1) cshim_stop_exit(stop_signal);
  cshim_stop_at_once();
  atomic_flag_clear(&is_restarting);
}

void cshim_restart(char *const *environment) { restart(environment, 0); }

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
  if (copy != 0) restart(crash_environment, number);
  signal(number, SIG_DFL);
}

// malloc aborts when the store's engine, misled by a damaged page, has written outside its memory.
static void on_abort(int number, siginfo_t *info, void *context) {
  (void)context;
  if (info->si_pid == getpid()) restart(crash_environment, number);
  end_by(number);
}

void cshim_restart_after_crash(char *const *environment, char *digits) {
  crash_environment = environment;
  crash_digits = digits;
  struct sigaction action = {.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO | SA_ONSTACK};
  sigaction(SIGSEGV, &action, NULL);
  sigaction(SIGBUS, &action, NULL);
  action.sa_sigaction = on_abort;
  sigaction(SIGABRT, &action, NULL);
}
