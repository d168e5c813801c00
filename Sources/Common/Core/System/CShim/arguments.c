#include "cshim.h"
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/prctl.h>

static char **arguments_of_main;

// glibc calls constructors with the arguments of main.
__attribute__((constructor)) static void keep_arguments(int count, char **arguments) {
  (void)count;
  arguments_of_main = arguments;
}

const char *cshim_argument(size_t index) { return arguments_of_main[index]; }

const char *cshim_program_path(void) { return (const char *)getauxval(AT_EXECFN); }

void cshim_name_process(const char *name) { prctl(PR_SET_NAME, name); }

int cshim_memory_file(const char *name) { return memfd_create(name, MFD_CLOEXEC); }
