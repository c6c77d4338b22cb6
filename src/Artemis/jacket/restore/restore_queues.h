/* POSIX message queues in a restart. */
#ifndef CCR_JACKET_RESTORE_QUEUES_H
#define CCR_JACKET_RESTORE_QUEUES_H

#include <stdint.h>

/* All descriptors of the queue that begins at this index; the index behind them. */
uint64_t restore_queue(uint64_t index);

#endif
