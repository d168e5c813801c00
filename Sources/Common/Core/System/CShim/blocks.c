// A small cache of the buffers that connections need only while they have data in flight.
//
// Idle connections free these buffers, so a busy one allocates them again in every turn. glibc has no fast path for blocks of this size,
// and often returns memory that has left the CPU's caches. Here, all connections take turns with the same few blocks.
//
// Blocks come from malloc, so a caller may also pass one to realloc or free. The cache holds about 2 MiB at most.

#include "cshim.h"
#include <malloc.h>
#include <stdatomic.h>
#include <stdlib.h>

// The sizes are powers of two from 4 to 256 KiB, plus room for the headers of frames and TLS records.
enum { SMALLEST = 4096, HEADROOM = 1024, SIZES = 7, SLOTS = 4 };

static _Atomic(void *) slots[SIZES][SLOTS];

static inline size_t size_at(int place) { return ((size_t)SMALLEST << place) + HEADROOM; }

/// The smallest size that holds `bytes`, or SIZES if such blocks are not cached.
static inline int place_of(size_t bytes) {
#if __has_feature(address_sanitizer)
  return SIZES;
#endif
  if (bytes <= SMALLEST) return SIZES;
  int place = 0;
  while (place < SIZES && size_at(place) < bytes) place++;
  return place;
}

size_t cshim_block_size(size_t bytes) {
  int place = place_of(bytes);
  return place < SIZES ? size_at(place) : 0;
}

void *cshim_block_allocate(size_t bytes) {
  int place = place_of(bytes);
  if (place == SIZES) return malloc(bytes);
  for (int slot = 0; slot < SLOTS; slot++) {
    if (!atomic_load_explicit(&slots[place][slot], memory_order_relaxed)) continue;
    void *block = atomic_exchange(&slots[place][slot], NULL);
    if (block) return block;
  }
  return malloc(size_at(place));
}

void cshim_block_free(void *block) {
  // malloc rounds sizes up, by less than a sixteenth in this range.
  size_t usable = malloc_usable_size(block);
  int place = usable < size_at(0) ? SIZES : place_of(usable - usable / 16);
  if (place < SIZES && usable >= size_at(place)) {
    for (int slot = 0; slot < SLOTS; slot++) {
      void *present = atomic_load_explicit(&slots[place][slot], memory_order_relaxed);
      if (!present && atomic_compare_exchange_strong(&slots[place][slot], &present, block)) return;
    }
  }
  free(block);
}

void cshim_block_trim(void) {
  for (int place = 0; place < SIZES; place++)
    for (int slot = 0; slot < SLOTS; slot++) free(atomic_exchange(&slots[place][slot], NULL));
}
