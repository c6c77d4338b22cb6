/*
 * Members that are stopped (Ctrl-Z, SIGSTOP). When all others stand, process 1 lets them go on with the jacket's signal
 * waiting: so they run its handler, and are held there. After the cut, or a restart, each parent has its children stop
 * again, and takes away what the kernel has told it of that. They leave the handler when somebody else lets them go on.
 */
#ifndef CCR_JACKET_STOPPED_H
#define CCR_JACKET_STOPPED_H

#include <signal.h>
#include "common.h"

/* 0: that process is not held. */
struct held *held_as(uint32_t pid);
/* Process 1. False, with the failure noted: there are too many. */
bool held_add(uint32_t pid, uint32_t parent, uint32_t signal, enum held_step step);

/* Each thread, in the handler: true when there is to be a look for a PREPARE, false when it may leave. */
bool held_waits(void);
/* Whether a signal only tells that this process, or a child, was woken for the cut. */
bool tells_of_waking(const siginfo_t *info);
/* Every process, before its threads go on: returns when all that were stopped are so again. */
void held_stop_again(void);

#endif
