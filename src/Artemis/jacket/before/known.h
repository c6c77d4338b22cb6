/* What was kept since the last checkpoint, so that nothing is kept twice. Guarded by the keeper's lock (keep.c). */
#ifndef CCR_JACKET_KNOWN_H
#define CCR_JACKET_KNOWN_H

#include "note.h"

enum known {
    KNOWN_NOT = 0,
    KNOWN_LENGTH = 1, /* of a file that was only gone on with: its first octets are still what they were */
    KNOWN_WHOLE = 2,  /* what it held is kept, or it was made since */
    KNOWN_MOVED = 3,  /* of a folder: it was made since, and had a part in another one's move, or in its own */
};

/* A file by its inode and device, or a name by its folder's inode and a number that no device has. */
enum known known_of(uint64_t inode, uint64_t other);
void known_add(uint64_t inode, uint64_t other, enum known what);
void known_forget_all(void);

/* The same for a file that was found. An entry does not count for a later file that has the same inode number. */
enum known known_of_file(const struct found *file, uint64_t other);
void known_add_file(const struct found *file, uint64_t other, enum known what);
/* Before a file may be removed. Forgets it if a later file could get the same time of birth. */
void known_before_removal(const struct found *file);

/* That number: of the name and the device of its folder. */
uint64_t known_name(uint64_t device, const char *name);

/* The number that marks a file which was made since the checkpoint. No entry of a directory has this name. */
static inline uint64_t known_as_new(uint64_t device)
{
    return known_name(device, "/");
}

#endif
