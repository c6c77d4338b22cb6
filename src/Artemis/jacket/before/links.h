/* The other hard links of an open file that has lost the name by which it was opened. */
#ifndef CCR_JACKET_LINKS_H
#define CCR_JACKET_LINKS_H

#include <stdbool.h>
#include <stdint.h>

/* Whether it has a name besides those that undo records hold. Only while the program is paused. */
bool links_has_own(int fd);

/* Before the program creates a hard link. The latest ones are remembered. */
void links_note(int directory, const char *path);
/* Writes a remembered name of this file to path. */
bool links_find(char *path, uint64_t device, uint64_t inode);

#endif
