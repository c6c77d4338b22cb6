/* Which pages of shared memory may have been written since the last cut, by any process. */
#ifndef CCR_JACKET_SHARED_MARKS_H
#define CCR_JACKET_SHARED_MARKS_H

#include <stdbool.h>
#include "wire.h"

/* Shared memory that never had a name or a descriptor: only who inherits a mapping of it can write to it. */
bool is_only_inherited(const struct region *region);

/* The steps of a cut, in their order. A member stands: it tells what it has written. */
void marks_tell(void);
/* All stand: process 1 closes what was told. */
void marks_close(void);
/* Sets an octet for each page of the region that somebody has written. False: nobody knows which these are. */
bool marks_of(const struct region *region, uint8_t *pages);
/* A member has looked at its pages: it watches its shared memory until the next cut. */
bool marks_watch(void);

#endif
