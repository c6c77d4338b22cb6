/* Which POSIX message queues the group has made: the kernel has those of the whole machine. */
#ifndef CCR_JACKET_MADE_QUEUES_H
#define CCR_JACKET_MADE_QUEUES_H

#include "common.h"

/* These two under the keeper's lock. Names are the kernel's, without a slash. */
void queue_note(long fd, const char *name);
/* Opens it for reading; negative, and it is forgotten: its name is gone, or another's. */
long queue_open(struct made_queue *queue);

#endif
