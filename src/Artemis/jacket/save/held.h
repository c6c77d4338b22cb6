/* Which members are stopped, and held in the jacket's handler for the moment: see stopped.h. */
#ifndef CCR_JACKET_HELD_H
#define CCR_JACKET_HELD_H

#include <signal.h>
#include "common.h"

#define FOR_EACH_HELD(one) for (struct held *one = COMMON->held; one < COMMON->held + COMMON->held_count; one++)

/* 0: that process is not held. */
struct held *held_as(uint32_t pid);
/* Process 1. False, with the failure noted: there are too many. */
bool held_add(uint32_t pid, uint32_t parent, uint32_t signal, enum held_step step);
/* Whether a signal only tells that this process, or a child, was woken for the cut. */
bool tells_of_waking(const siginfo_t *info);

#endif
