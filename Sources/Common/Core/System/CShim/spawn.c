#include "cshim.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

int cshim_spawn_with(char *const *arguments, char *const *environment, const int *descriptors, int count, int has_own_group,
                     int holds_signals, pid_t *child) {
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  int error = 0, copies[count];
  for (int number = 0; number < count; number++) {
    // A copy, because the original may have the number that another descriptor is to get.
    copies[number] = fcntl(descriptors[number], F_DUPFD_CLOEXEC, count);
    if (error) continue;
    if (copies[number] >= 0) error = posix_spawn_file_actions_adddup2(&files, copies[number], number);
    else if (errno == EBADF) error = posix_spawn_file_actions_addopen(&files, number, "/dev/null", O_RDWR, 0);
    else error = errno;
  }
  // Not all descriptors are close-on-exec: those of libcurl, and ports that are kept for an upgrade.
  if (!error) error = posix_spawn_file_actions_addclosefrom_np(&files, count);

  posix_spawnattr_t settings;
  posix_spawnattr_init(&settings);
  sigset_t signals;
  sigemptyset(&signals);
  if (holds_signals) {
    sigaddset(&signals, SIGHUP);
    sigaddset(&signals, SIGUSR2);
  }
  posix_spawnattr_setsigmask(&settings, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&settings, &signals);
  posix_spawnattr_setflags(
      &settings, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | (has_own_group ? POSIX_SPAWN_SETPGROUP : 0));

  if (!error) error = posix_spawnp(child, arguments[0], &files, &settings, arguments, environment);
  posix_spawnattr_destroy(&settings);
  posix_spawn_file_actions_destroy(&files);
  for (int number = 0; number < count; number++) {
    if (copies[number] >= 0) close(copies[number]);
  }
  return error;
}

int cshim_spawn(char *const *arguments, int has_terminal, int shows_errors, pid_t *child, int *output) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return errno;
  fcntl(ends[0], F_SETFL, O_NONBLOCK);
  int standard[] = {has_terminal ? 0 : -1, ends[1], shows_errors ? 2 : -1};
  int error = cshim_spawn_with(arguments, environ, standard, 3, !has_terminal, 0, child);
  close(ends[1]);
  if (error) close(ends[0]);
  *output = ends[0];
  return error;
}

// posix_spawn cannot set the parent-death signal.
int cshim_spawn_tied(char *const *arguments, char *const *environment, pid_t *child) {
  int errors[2];
  if (pipe2(errors, O_CLOEXEC) != 0) return errno;
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  const pid_t parent = getpid();
  *child = fork();
  int error = *child < 0 ? errno : 0;
  if (*child == 0) {
    cshim_die_with_parent();
    if (getppid() != parent) _exit(1);
    close(STDIN_FILENO);
    if (open("/dev/null", O_RDONLY) == STDIN_FILENO) execvpe(arguments[0], arguments, environment);
    error = errno;
    _exit(write(errors[1], &error, sizeof error) < 0 ? 126 : 127);
  }
  close(errors[1]);
  while (read(errors[0], &error, sizeof error) < 0 && errno == EINTR) {}
  close(errors[0]);
  if (error && *child > 0) waitpid(*child, NULL, 0);
  return error;
}

void cshim_die_with_parent(void) { prctl(PR_SET_PDEATHSIG, SIGKILL); }
