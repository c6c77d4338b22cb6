/*
 * Members that are stopped (Ctrl-Z, SIGSTOP). When all others stand, process 1 lets them go on with the jacket's signal
 * waiting: so they run its handler, and are held there. After the cut, or a restart, each parent has its children stop
 * again, and takes away what the kernel has told it of that. They leave the handler when somebody else lets them go on.
 */
#ifndef CCR_JACKET_STOPPED_H
#define CCR_JACKET_STOPPED_H

#include "held.h"

/* Each thread, in the handler: true when there is to be a look for a PREPARE, false when it may leave. */
bool held_waits(void);
/* Every process, before its threads go on: returns when all that were stopped are so again. */
void held_stop_again(void);

#endif
