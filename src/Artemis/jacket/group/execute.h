/* The last that a copy of process 1 does at a restart. */
#ifndef CCR_JACKET_EXECUTE_H
#define CCR_JACKET_EXECUTE_H

#include <stdint.h>

/* Takes a member's descriptors, and executes its program, whose jacket does the rest. */
__attribute__((noreturn)) void execute_member(uint32_t pid);

#endif
