/* Files whose content the checkpoint holds, as a restart opens them. */
#ifndef CCR_JACKET_RESTORE_CAPTURES_H
#define CCR_JACKET_RESTORE_CAPTURES_H

#include "wire.h"

/* What memfd_create had made is made again, with its content. */
void make_memfds(void);
/* Opens the file of a capture, 1 + its index, anew. */
long open_capture(uint32_t capture, int flags);
/* When all is opened and mapped. */
void seal_memfds(void);
/* Files without a name were given one for us to open; before the program looks they have none again. */
void take_names_away(void);

/* Process 1 gives its captures the names under which members map them. */
void share_captures(void);
/* Shared memory that no descriptor leads to is one file for all members, which has a name until all have mapped it. */
int open_common_memory(const struct region *region);
void take_common_names_away(void);

#endif
