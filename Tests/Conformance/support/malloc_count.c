// Counts the allocations and copies of the process that it is preloaded into. The counts live in the file that MALLOC_COUNT names.
// Compile it with -fno-builtin, or the compiler makes `memmove` call itself.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

// counters.py reads the fields in this order.
struct counts { _Atomic long allocations, allocated_bytes, copies, copied_bytes; };
static struct counts early;
static struct counts *counts = &early;

__attribute__((constructor)) static void begin(void) {
  const char *path = getenv("MALLOC_COUNT");
  int fd = path ? open(path, O_RDWR) : -1;
  if (fd < 0) return;
  void *shared = mmap(NULL, sizeof(struct counts), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (shared != MAP_FAILED) counts = shared;
  close(fd);
}

static void allocated(size_t n) { counts->allocations++; counts->allocated_bytes += n; }
static void copied(size_t n) { counts->copies++; counts->copied_bytes += n; }

extern void *__libc_malloc(size_t);
extern void *__libc_calloc(size_t, size_t);
extern void *__libc_realloc(void *, size_t);
extern void *__libc_memalign(size_t, size_t);
extern void *__memmove_chk(void *, const void *, size_t, size_t);
void *malloc(size_t n) { allocated(n); return __libc_malloc(n); }
void *calloc(size_t n, size_t m) { allocated(n * m); return __libc_calloc(n, m); }
void *realloc(void *p, size_t n) { allocated(n); return __libc_realloc(p, n); }
void *aligned_alloc(size_t alignment, size_t n) { allocated(n); return __libc_memalign(alignment, n); }
int posix_memalign(void **p, size_t alignment, size_t n) { return (*p = aligned_alloc(alignment, n)) ? 0 : ENOMEM; }
void *memmove(void *to, const void *from, size_t n) { copied(n); return __memmove_chk(to, from, n, n); }
void *memcpy(void *to, const void *from, size_t n) { return memmove(to, from, n); }
