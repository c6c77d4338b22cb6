/* What process 1 does for members that are stopped: see save/stopped.h. */
#ifndef CCR_JACKET_WAKING_H
#define CCR_JACKET_WAKING_H

#include <stdbool.h>
#include <stdint.h>

/* Those of them that are stopped will be held in the jacket's handler. */
bool wake_stopped(const uint32_t *pids, uint64_t count);

#endif
