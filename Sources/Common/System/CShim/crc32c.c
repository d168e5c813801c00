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
// The instruction takes up to three cycles, but a new one can start in every cycle. Long inputs are therefore processed in blocks of
// three independent streams. A CRC is linear, so the register after two streams is that of the first, advanced over STREAM_BYTES
// zeros, XOR that of the second.
enum { STREAM_BYTES = 256, BLOCK_BYTES = 3 * STREAM_BYTES };

static int has_hardware;
/// For each byte of the register, what it contributes to the register after STREAM_BYTES zeros.
static uint32_t skip_table[4][256];

static inline uint32_t skip_stream(uint32_t crc) {
  return skip_table[0][crc & 0xff] ^ skip_table[1][(crc >> 8) & 0xff] ^ skip_table[2][(crc >> 16) & 0xff] ^ skip_table[3][crc >> 24];
}

HARDWARE static void make_skip_table(void) {
  for (int place = 0; place < 4; place++) {
    for (uint32_t bit = 1; bit < 256; bit <<= 1) {
      crc_register c = bit << (8 * place);
      for (int offset = 0; offset < STREAM_BYTES; offset += 8) c = CRC_WORD(c, 0);
      for (uint32_t lower = 0; lower < bit; lower++) skip_table[place][bit | lower] = (uint32_t)c ^ skip_table[place][lower];
    }
  }
}

static inline uint64_t word_at(const uint8_t *p) {
  uint64_t word;
  memcpy(&word, p, 8);
  return word;
}

HARDWARE static uint32_t hardware_crc32c(uint32_t crc, const uint8_t *p, size_t n) {
  crc_register c = (uint32_t)~crc;
  for (; n >= BLOCK_BYTES; p += BLOCK_BYTES, n -= BLOCK_BYTES) {
    crc_register second = 0, third = 0;
#pragma GCC unroll 32
    for (int offset = 0; offset < STREAM_BYTES; offset += 8) {
      c = CRC_WORD(c, word_at(p + offset));
      second = CRC_WORD(second, word_at(p + STREAM_BYTES + offset));
      third = CRC_WORD(third, word_at(p + 2 * STREAM_BYTES + offset));
    }
    c = skip_stream(skip_stream((uint32_t)c) ^ (uint32_t)second) ^ (uint32_t)third;
  }
  // Every row that is read from the store passes here. Unrolled, a word costs about one instruction.
  for (; n >= 64; p += 64, n -= 64) {
#pragma GCC unroll 8
    for (int offset = 0; offset < 64; offset += 8) c = CRC_WORD(c, word_at(p + offset));
  }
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
  if (has_hardware) make_skip_table();
#endif
}

uint32_t cshim_crc32c(uint32_t crc, const void *bytes, size_t count) {
#ifdef HARDWARE
  if (has_hardware) return hardware_crc32c(crc, bytes, count);
#endif
  return cshim_crc32c_table(crc, bytes, count);
}
