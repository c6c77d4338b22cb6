/* The changed pages of shared memory, for the process that saves it. */
#ifndef CCR_JACKET_SHARED_PAGES_H
#define CCR_JACKET_SHARED_PAGES_H

#include <stdbool.h>
#include "wire.h"

/* Before the first region of a checkpoint, and after the last one. full: nothing is built on. */
void shared_pages_begin(bool full);
void shared_pages_end(void);

/* Whether shared_pages_scan can tell of this region. */
bool shared_pages_are_compared(const struct region *region);
/* Appends to SECTION_POPULATED and SECTION_DIRTY. */
bool shared_pages_scan(const struct region *region);

#endif
