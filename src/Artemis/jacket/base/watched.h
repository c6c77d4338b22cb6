/* The names of what inotify watches: the kernel tells only inodes. */
#ifndef CCR_JACKET_WATCHED_H
#define CCR_JACKET_WATCHED_H

#include <stdbool.h>
#include <stdint.h>

/* mask: as inotify_add_watch takes it. */
void watched_note(const char *path, uint32_t mask);
/* The name that the file had then, in SECTION_STRINGS; 0: it is not known, or leads elsewhere now. */
uint32_t watched_name(uint64_t device, uint64_t inode);

#endif
