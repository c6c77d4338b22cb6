#define _GNU_SOURCE
#include "page_hash.h"
#include <wmmintrin.h>
#include "arena.h"
#include "wire.h"

#define WITH_AES __attribute__((target("aes")))

enum { LANES = 8, FINAL_ROUNDS = 3, CONSTANTS = LANES + 2 + FINAL_ROUNDS };

/* SplitMix64 */
static long long next_number(uint64_t *state)
{
    uint64_t mixed = *state += 0x9E3779B97F4A7C15;
    mixed = (mixed ^ (mixed >> 30)) * 0xBF58476D1CE4E5B9;
    mixed = (mixed ^ (mixed >> 27)) * 0x94D049BB133111EB;
    return (long long)(mixed ^ (mixed >> 31));
}

WITH_AES static inline __m128i absorb(__m128i state, __m128i value, const __m128i *constants)
{
    return _mm_aesenc_si128(_mm_aesenc_si128(_mm_xor_si128(state, value), constants[LANES]), constants[LANES + 1]);
}

WITH_AES static __m128i hash_of(const __m128i *page, const __m128i *constants)
{
    __m128i lanes[LANES];
    for (int i = 0; i < LANES; i++)
        lanes[i] = constants[i];
    for (const __m128i *end = page + PAGE_SIZE_BYTES / sizeof *page; page < end; page += LANES) {
#pragma GCC unroll 8
        for (int i = 0; i < LANES; i++)
            lanes[i] = absorb(lanes[i], page[i], constants);
    }
    __m128i sum = _mm_set_epi64x(0, PAGE_SIZE_BYTES);
    for (int i = 0; i < LANES; i++)
        sum = absorb(sum, lanes[i], constants);
    for (int i = LANES + 2; i < CONSTANTS; i++)
        sum = _mm_aesenc_si128(sum, constants[i]);
    return sum;
}

uint64_t first_damaged_page(uint64_t address, uint64_t octets, const struct page_hash *hashes)
{
    __m128i constants[CONSTANTS];
    uint64_t state = 0;
    for (int i = 0; i < CONSTANTS; i++) {
        long long low = next_number(&state);
        constants[i] = _mm_set_epi64x(next_number(&state), low);
    }
    for (uint64_t end = address + octets; address < end; address += PAGE_SIZE_BYTES, hashes++) {
        __m128i hash = hash_of((const __m128i *)address, constants);
        if ((uint64_t)hash[0] != hashes->low || (uint64_t)hash[1] != hashes->high)
            return address;
    }
    return 0;
}
