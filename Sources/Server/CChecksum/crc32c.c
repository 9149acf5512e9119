// SPDX-License-Identifier: Apache-2.0
#include "CChecksum.h"

#include <string.h>

#define POLYNOMIAL 0x82f63b78u

static uint32_t table[256];
static int table_ready;

static void make_table(void) {
    for (uint32_t byte = 0; byte < 256; byte++) {
        uint32_t crc = byte;
        for (int bit = 0; bit < 8; bit++) crc = (crc >> 1) ^ ((crc & 1) ? POLYNOMIAL : 0);
        table[byte] = crc;
    }
    // Threads that race here write the same values; the flag is published after them.
    __atomic_store_n(&table_ready, 1, __ATOMIC_RELEASE);
}

uint32_t syncline_crc32c_portable(uint32_t crc, const void *bytes, size_t count) {
    if (!__atomic_load_n(&table_ready, __ATOMIC_ACQUIRE)) make_table();
    const uint8_t *at = bytes;
    crc = ~crc;
    while (count--) crc = (crc >> 8) ^ table[(crc ^ *at++) & 0xff];
    return ~crc;
}

#if defined(__x86_64__)
#include <immintrin.h>

__attribute__((target("sse4.2")))
static uint32_t crc32c_sse42(uint32_t crc, const void *bytes, size_t count) {
    const uint8_t *at = bytes;
    uint64_t state = ~crc;
    for (; count >= 8; count -= 8, at += 8) {
        uint64_t word;
        memcpy(&word, at, 8);
        state = _mm_crc32_u64(state, word);
    }
    uint32_t low = (uint32_t)state;
    for (; count > 0; count--) low = _mm_crc32_u8(low, *at++);
    return ~low;
}

uint32_t syncline_crc32c(uint32_t crc, const void *bytes, size_t count) {
    if (__builtin_cpu_supports("sse4.2")) return crc32c_sse42(crc, bytes, count);
    return syncline_crc32c_portable(crc, bytes, count);
}
#elif defined(__aarch64__) && defined(__linux__)
#include <arm_acle.h>
#include <sys/auxv.h>

__attribute__((target("+crc")))
static uint32_t crc32c_arm(uint32_t crc, const void *bytes, size_t count) {
    const uint8_t *at = bytes;
    crc = ~crc;
    for (; count >= 8; count -= 8, at += 8) {
        uint64_t word;
        memcpy(&word, at, 8);
        crc = __crc32cd(crc, word);
    }
    for (; count > 0; count--) crc = __crc32cb(crc, *at++);
    return ~crc;
}

// The first processors of ARMv8 may lack the instruction, so the compiler does not assume it.
uint32_t syncline_crc32c(uint32_t crc, const void *bytes, size_t count) {
    if (getauxval(AT_HWCAP) & HWCAP_CRC32) return crc32c_arm(crc, bytes, count);
    return syncline_crc32c_portable(crc, bytes, count);
}
#else
uint32_t syncline_crc32c(uint32_t crc, const void *bytes, size_t count) {
    return syncline_crc32c_portable(crc, bytes, count);
}
#endif
