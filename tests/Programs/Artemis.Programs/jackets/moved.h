/*
 * A program that has moved to another kernel: its first restart finds another vDSO, later ones find this machine's.
 * Included before every file of the jacket's own sources, and linked with --wrap=restore_keeps_vdso.
 */
#ifndef CCR_ARTEMIS_MOVED_H
#define CCR_ARTEMIS_MOVED_H

#define _GNU_SOURCE
#include <stdbool.h>
#include "plan.h"

struct process_state;

bool __real_restore_keeps_vdso(const struct process_state *state);

__attribute__((weak)) bool __wrap_restore_keeps_vdso(const struct process_state *state)
{
    const struct region *saved = PLAN_AT(SECTION_REGIONS, struct region);
    for (uint64_t i = 0; i < PLAN_COUNT(SECTION_REGIONS, struct region); i++)
        if (saved[i].kind & REGION_VDSO)
            return false;
    return __real_restore_keeps_vdso(state);
}

#endif
