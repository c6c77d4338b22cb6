/*
 * A helper: a process or thread that shares the jacket's memory, and has a copy of its descriptors. What it closes
 * takes no lock of the program's away.
 */
#ifndef CCR_JACKET_HELPER_H
#define CCR_JACKET_HELPER_H

#include <stdint.h>

/*
 * Starts one that calls work(argument) and ends; its id, or -errno. The stack begins below the address given, a
 * multiple of 16. flags are clone's; with CLONE_CHILD_CLEARTID the word at ended becomes 0, and is woken, when it has
 * ended.
 */
long helper_start(long flags, void *stack, void (*work)(uint64_t), uint64_t argument, volatile uint32_t *ended);

#endif
