// Preloaded: holds a thread before the first rename whose "FROM TO" matches the pattern in the file named by HOLD_PATTERN.
// That file then gets the name in HOLD_REACHED, and the thread continues when it is removed.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int rename(const char *from, const char *to) {
  int (*real)(const char *, const char *) = dlsym(RTLD_NEXT, "rename");
  char pattern[256], paths[8192];
  FILE *file = fopen(getenv("HOLD_PATTERN"), "re");
  if (!file) return real(from, to);
  snprintf(paths, sizeof paths, "%s %s", from, to);
  int matches = fgets(pattern, sizeof pattern, file) && fnmatch(pattern, paths, 0) == 0;
  fclose(file);
  if (matches && real(getenv("HOLD_PATTERN"), getenv("HOLD_REACHED")) == 0)
    while (access(getenv("HOLD_REACHED"), F_OK) == 0) usleep(10000);
  return real(from, to);
}
