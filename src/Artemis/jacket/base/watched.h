/* The names of what inotify watches: the kernel tells only inodes. */
#ifndef CCR_JACKET_WATCHED_H
#define CCR_JACKET_WATCHED_H

#include <stdbool.h>
#include <stdint.h>

/* mask: as inotify_add_watch takes it. */
void watched_note(const char *path, uint32_t mask);
/*
 * On Btrfs and overlays, fdinfo shows other numbers than stat. This replaces them by those of stat.
 * handle: the file's handle in hexadecimal, as in fdinfo.
 */
void watched_identify(const char *handle, uint64_t *device, uint64_t *inode);
/* The file's last known path, in SECTION_STRINGS, or 0. is_there: whether that still leads to the file. */
uint32_t watched_name(uint64_t device, uint64_t inode, bool *is_there);

#endif
