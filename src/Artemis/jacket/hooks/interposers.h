/*
 * An interposer is another library that replaces functions of the C library, such as libeatmydata. A hook calls it, and
 * it calls the C library's symbol. If that symbol pointed at the hook (direct_binding.c), the calls would never end. So
 * in such a process it points at an entry, which selects the target for each call:
 *
 * - A file hook runs, and calls the C library itself. So an interposer's own files and rewritten paths are recorded.
 * - Any other hook must not run twice. It is skipped if the call comes from an interposer.
 */
#ifndef CCR_JACKET_INTERPOSERS_H
#define CCR_JACKET_INTERPOSERS_H

#include "symbols.h"

enum { INTERPOSERS_MAX = 64 };

/* Their addresses. The jacket is among them, because an interposer may end with a jump. */
struct interposers {
    unsigned count; /* 0: every hook calls the C library itself */
    struct {
        uint64_t start, end;
    } ranges[INTERPOSERS_MAX];
};

/* It takes the loader's lock. False: there are too many. */
bool interposers_find(struct interposers *found, const struct library *jacket, const struct library *libc);
/* Once, before any symbol is changed. */
void interposers_begin(const struct interposers *found, const struct library *libc);
/* The address for the C library's symbol of a hooked function, or 0 if no entry is left. */
uint64_t interposers_entry(uint64_t hook, uint64_t original);

#endif
