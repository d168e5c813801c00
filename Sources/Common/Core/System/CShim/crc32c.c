// CRC-32C, with the CPU's instruction if it has one. That is detected at run time, so one binary runs on every CPU of its architecture.

#include "cshim.h"
#include <string.h>

static uint32_t table[256];

/// Advances the CRC register by one byte.
static inline uint32_t table_step(uint32_t crc, uint8_t byte) { return (crc >> 8) ^ table[(crc ^ byte) & 0xff]; }

uint32_t cshim_crc32c_table(uint32_t crc, const void *bytes, size_t count) {
  const uint8_t *p = bytes;
  crc = ~crc;
  while (count--) crc = table_step(crc, *p++);
  return ~crc;
}

static void make_table(void) {
  for (uint32_t i = 0; i < 256; i++) {
    uint32_t c = i;
    for (int k = 0; k < 8; k++) c = (c & 1) ? (c >> 1) ^ 0x82f63b78u : c >> 1;
    table[i] = c;
  }
}

#if defined(__x86_64__)
#define HARDWARE __attribute__((target("sse4.2")))
#define CRC_WORD __builtin_ia32_crc32di
#define CRC_BYTE __builtin_ia32_crc32qi
typedef uint64_t crc_register;
static int detect_hardware(void) {
  __builtin_cpu_init();
  return __builtin_cpu_supports("sse4.2");
}
#elif defined(__aarch64__)
#include <sys/auxv.h>
#define HARDWARE __attribute__((target("crc")))
#define CRC_WORD __builtin_arm_crc32cd
#define CRC_BYTE __builtin_arm_crc32cb
typedef uint32_t crc_register;
static int detect_hardware(void) { return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0; }
#endif

#ifdef HARDWARE
// The instruction takes up to three cycles, but a new one can start in every cycle. Inputs are therefore processed in blocks of three
// independent streams. A CRC is linear, so the register after two streams is that of the first, advanced over as many zeros as a stream
// has bytes, XOR that of the second. Short streams suit the typical row of a few hundred bytes.
enum { LONG_STREAM = 256, SHORT_STREAM = 80 };

static int has_hardware;
/// For each byte of the register, what it contributes to the register after a stream of zeros.
typedef uint32_t skip_table[4][256];
static skip_table long_skip, short_skip;

static inline uint32_t skip_stream(skip_table skip, uint32_t crc) {
  return skip[0][crc & 0xff] ^ skip[1][(crc >> 8) & 0xff] ^ skip[2][(crc >> 16) & 0xff] ^ skip[3][crc >> 24];
}

HARDWARE static void make_skip_table(skip_table skip, int stream_bytes) {
  for (int place = 0; place < 4; place++) {
    for (uint32_t bit = 1; bit < 256; bit <<= 1) {
      crc_register c = bit << (8 * place);
      for (int offset = 0; offset < stream_bytes; offset += 8) c = CRC_WORD(c, 0);
      for (uint32_t lower = 0; lower < bit; lower++) skip[place][bit | lower] = (uint32_t)c ^ skip[place][lower];
    }
  }
}

static inline uint64_t word_at(const uint8_t *p) {
  uint64_t word;
  memcpy(&word, p, 8);
  return word;
}

HARDWARE __attribute__((always_inline)) static inline crc_register block(crc_register c, const uint8_t *p, skip_table skip, int stream_bytes) {
  crc_register second = 0, third = 0;
#pragma GCC unroll 32
  for (int offset = 0; offset < stream_bytes; offset += 8) {
    c = CRC_WORD(c, word_at(p + offset));
    second = CRC_WORD(second, word_at(p + stream_bytes + offset));
    third = CRC_WORD(third, word_at(p + 2 * stream_bytes + offset));
  }
  return skip_stream(skip, skip_stream(skip, (uint32_t)c) ^ (uint32_t)second) ^ (uint32_t)third;
}

HARDWARE static uint32_t hardware_crc32c(uint32_t crc, const uint8_t *p, size_t n) {
  crc_register c = (uint32_t)~crc;
  for (; n >= 3 * LONG_STREAM; p += 3 * LONG_STREAM, n -= 3 * LONG_STREAM) c = block(c, p, long_skip, LONG_STREAM);
  for (; n >= 3 * SHORT_STREAM; p += 3 * SHORT_STREAM, n -= 3 * SHORT_STREAM) c = block(c, p, short_skip, SHORT_STREAM);
  for (; n >= 8; p += 8, n -= 8) c = CRC_WORD(c, word_at(p));
  uint32_t c32 = (uint32_t)c;
  while (n--) c32 = CRC_BYTE(c32, *p++);
  return ~c32;
}
#endif

static void __attribute__((constructor)) prepare(void) {
  make_table();
#ifdef HARDWARE
  has_hardware = detect_hardware();
  if (!has_hardware) return;
  make_skip_table(long_skip, LONG_STREAM);
  make_skip_table(short_skip, SHORT_STREAM);
#endif
}

uint32_t cshim_crc32c(uint32_t crc, const void *bytes, size_t count) {
#ifdef HARDWARE
  if (has_hardware) return hardware_crc32c(crc, bytes, count);
#endif
  return cshim_crc32c_table(crc, bytes, count);
}
