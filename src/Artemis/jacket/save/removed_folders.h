/* A removed directory that the program has open, or works in. It is empty, but its ".." still leads to its parent. */
#ifndef CCR_JACKET_REMOVED_FOLDERS_H
#define CCR_JACKET_REMOVED_FOLDERS_H

#include <stdint.h>

/*
 * How many directories are removed, from this one upwards: 0 if it has its name. Otherwise *ancestor becomes the first
 * one that is not, in SECTION_STRINGS.
 */
uint32_t removed_levels(long folder, uint32_t *ancestor);

/* Creates such a directory, opens it and removes it. Returns the descriptor, or -errno. */
long open_removed(const char *ancestor, uint32_t levels, uint32_t flags);

#endif
