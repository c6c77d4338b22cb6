/* Finds a file that was moved, by the program or by anybody else. */
#ifndef CCR_JACKET_MOVED_H
#define CCR_JACKET_MOVED_H

#include <stdbool.h>
#include <stdint.h>

#define MOVED_PATH_BYTES 4096

/* Replaces the file's former path, which has MOVED_PATH_BYTES, by its present one. False: it was not found. */
bool moved_find(char *path, uint64_t device, uint64_t inode);

#endif
