/* Reads the dynamic symbols of a loaded library. Unlike dlsym, it takes no lock and searches no other library. */
#ifndef CCR_JACKET_SYMBOLS_H
#define CCR_JACKET_SYMBOLS_H

#include <link.h>
#include <stdbool.h>

struct library {
    uint64_t base, start, end;
    const Elf64_Phdr *first_segment; /* it has the symbols */
    Elf64_Sym *symbols;
    const char *names;
    const uint16_t *versions;
    const uint32_t *buckets, *chains; /* of DT_GNU_HASH; chains is indexed like symbols */
    uint32_t bucket_count;            /* 0 without that table */
    uint32_t first_definition;
};

struct library library_read(const struct dl_phdr_info *loaded);
/* The index of the next symbol with this name, one for each version. Start with 0. Returns 0 at the end. */
uint32_t library_find(const struct library *library, const char *name, uint32_t previous);
/* The address of the default version, or 0. */
uint64_t library_function(const struct library *library, const char *name);
/* The index after the last definition. */
uint32_t library_symbol_count(const struct library *library);
/* Whether it imports dlsym or dlvsym. True if its tables cannot tell. */
bool library_may_look_up(const struct library *library);

static inline const char *library_name_of(const struct library *library, uint32_t index)
{
    return library->names + library->symbols[index].st_name;
}

static inline bool library_contains(const struct library *library, uint64_t address)
{
    return address >= library->start && address < library->end;
}

#endif
