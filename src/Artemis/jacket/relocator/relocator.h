/*
 * The relocator: a small library that the launcher preloads at a restart only, behind the jacket. The loader places
 * libraries by the size of its cache, the stack limit, the size of the vDSO and more, so their addresses may differ
 * from those of the checkpoint. The relocator makes the jacket fit the checkpoint's addresses, and then starts it.
 *
 * It belongs to the installed Ccr, and calls no C library. The jackets up to release 0.2.0 are restarted this way.
 * Later ones are started by restorer.c, which shares this code and needs no loader.
 */
#ifndef CCR_JACKET_RELOCATOR_H
#define CCR_JACKET_RELOCATOR_H

#include <stdint.h>
#include "base/arena.h"

/* The jacket's library in this process. */
struct image {
    uint64_t start, end;
    uint64_t wanted_start;           /* where the checkpoint has it */
    uint64_t relro_start, relro_end; /* what the loader filled in and made read-only; from start, as the next one */
    uint64_t constructors, constructors_count;
};

#define PAGE_START(address) ((address) & ~(PAGE_SIZE_BYTES - 1))
#define PAGE_END(address) PAGE_START((address) + PAGE_SIZE_BYTES - 1)

/* This process's memory map, as it was when the relocator started. */
#define REGIONS_NOW TABLE_AT(SCRATCH_REGIONS, const struct region)
#define REGIONS_NOW_COUNT TABLE_COUNT_OF(SCRATCH_REGIONS, struct region)

/* relocator.c: the steps of a restart, in their order. The last one needs the jacket mapped, and never returns. */
void map_own_arena(void);
void open_own_plan(char **environment, bool in_group);
void start_jacket(int count, char **arguments, char **environment);

/* refuse.c: ends the restart, and tells the server why: the path, which may be empty, and then the text. */
__attribute__((noreturn)) void refuse(const char *path, const char *text);

/* pointers.c: sets the pointers that the loader wrote into the jacket to the checkpoint's addresses. */
void adjust_pointers(const struct image *jacket);

/* move.c: moves the jacket and the vDSO to the checkpoint's addresses. Other libraries are unusable afterwards. */
void move_jacket(const struct image *jacket, char **environment);
/* What the jacket is to read in place of a variable of the loader that the move may overwrite; else 0. */
uint64_t substitute_for(uint64_t address);

/* command_line.c: takes the relocator out of LD_PRELOAD. True if its name says that several processes restart. */
bool remove_from_preload(char **arguments, char **environment);
/* The value of a variable, or "". The prefix ends with '='. */
const char *value_of(char **environment, const char *prefix);

#endif
