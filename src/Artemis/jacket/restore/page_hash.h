/* The hash of a stored page, as Storage/Pages/PageHash.cs computes it. It needs a CPU with AES instructions. */
#ifndef CCR_JACKET_PAGE_HASH_H
#define CCR_JACKET_PAGE_HASH_H

#include <stdint.h>

struct page_hash {
    uint64_t low, high;
};

/* The address of the first of these pages that does not match its hash, or 0. */
uint64_t first_damaged_page(uint64_t address, uint64_t octets, const struct page_hash *hashes);

#endif
