/*
 * Spare descriptors. A program may use up its soft limit, or set it below the jacket's numbers. The jacket then works
 * between the soft and the hard limit; hooks/limits.c keeps that range open.
 */
#ifndef CCR_JACKET_SPARE_H
#define CCR_JACKET_SPARE_H

#include <sys/resource.h>
#include "syscalls.h"

/* Raises the soft limit to the hard one, and returns what it was. */
static inline struct rlimit spare_begin(void)
{
    struct rlimit before = {0};
    RAW(SYS_prlimit64, 0, RLIMIT_NOFILE, 0, &before);
    struct rlimit raised = {before.rlim_max, before.rlim_max};
    if (before.rlim_cur != before.rlim_max)
        RAW(SYS_prlimit64, 0, RLIMIT_NOFILE, &raised, &before);
    return before;
}

static inline void spare_end(struct rlimit before)
{
    if (before.rlim_cur != before.rlim_max)
        RAW(SYS_prlimit64, 0, RLIMIT_NOFILE, &before, 0);
}

/* RAW for a call that creates a descriptor. Other threads may be running, so the limit is raised only if it fails. */
#define RAW_SPARE(...) \
    ({ \
        long made_ = RAW(__VA_ARGS__); \
        if (made_ == -EMFILE || made_ == -EINVAL) { \
            struct rlimit limit_ = spare_begin(); \
            made_ = RAW(__VA_ARGS__); \
            spare_end(limit_); \
        } \
        made_; \
    })

#endif
