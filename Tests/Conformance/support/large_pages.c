// Makes a program and LMDB see pages of PAGE_BYTES bytes. It aborts at an address that a kernel with such pages would refuse.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

int getpagesize(void) { return atoi(getenv("PAGE_BYTES")); }

long sysconf(int name) { return name == _SC_PAGESIZE ? getpagesize() : ((long (*)(int))dlsym(RTLD_NEXT, "sysconf"))(name); }

static void require_aligned(size_t number) {
  if (number % getpagesize()) abort();
}

void *mmap(void *address, size_t bytes, int protection, int flags, int descriptor, off_t offset) {
  long page = getpagesize();
  require_aligned((size_t)address | offset);
  long room = syscall(SYS_mmap, NULL, bytes + page, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0L);
  if (room == -1) return MAP_FAILED;
  return (void *)syscall(SYS_mmap, (room + page - 1) & -page, bytes, protection, flags | MAP_FIXED, descriptor, offset);
}

// The advice is dropped, because the program's own segments are not aligned to these pages.
int madvise(void *address, size_t bytes, int advice) {
  require_aligned((size_t)address);
  return 0;
}

int mincore(void *address, size_t bytes, unsigned char *flags) {
  require_aligned((size_t)address);
  for (size_t offset = 0; offset < bytes; offset += getpagesize())
    if (syscall(SYS_mincore, (char *)address + offset, 1L, flags++)) return -1;
  return 0;
}
