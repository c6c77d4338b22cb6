/* The keeper's state, one for the whole group: a restart does not bring it back, and needs nothing of it. */
#ifndef CCR_JACKET_KEEPER_H
#define CCR_JACKET_KEEPER_H

#include <stdbool.h>
#include <stdint.h>
#include "arena.h"

#define PATH_BYTES 4096
#define CREATED_WORDS 512
#define LINKS_MOST 256
#define SCANNED_MAX 4096

struct keeper {
    volatile uint32_t lock;       /* the thread that has it, or 0 */
    uint32_t is_on;               /* there is a checkpoint to go back to */
    uint32_t notes_names;         /* even without one, a backup needs to know which files change */
    uint32_t connections;         /* these two: outside.c */
    uint64_t created[CREATED_WORDS];
    uint32_t writes_fifos;        /* fifo_writes.c: the group has opened one for writing */
    uint32_t round;               /* of what is known; 0 is none's */
    uint32_t follows_link;        /* the thread that is creating a file through a symbolic link */
    uint32_t has_copied;          /* the copier's answer */
    volatile uint32_t is_copying;
    uint64_t noted_ns;            /* CLOCK_MONOTONIC of the note that is being written */
    char above[PATH_BYTES];       /* the folder of a name, in the program's words */
    char name[256];
    char path[PATH_BYTES];        /* the whole name, in the kernel's words */
    char note[PATH_BYTES];
    char kept[PATH_BYTES];
    uint32_t link_count;          /* these two: links.c */
    char links[LINKS_MOST][512];
    uint64_t scanned[SCANNED_MAX]; /* traps/inline_calls.c */
    char attribute[256 + 65536];   /* keep_metadata.c: a name with its NUL, and the value */
    uint8_t stack[16384] __attribute__((aligned(64))); /* the copier's */
};

#define KEEPER ((struct keeper *)table(SCRATCH_BEFORE)->data)

/* Whether changes are recorded: from the first checkpoint on, or from the start in a group with a backup. */
bool keep_is_recording(void);

/* Held while something is kept. */
void keeper_lock(void);
void keeper_unlock(void);

/* Copies KEEPER->path to KEEPER->kept, durably; false: it could not be, and there is nothing. */
bool copy_apart(void);

#endif
