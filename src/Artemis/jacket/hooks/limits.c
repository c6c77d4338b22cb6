/*
 * A program that lowers its hard limit of open files would take the jacket's spare descriptors away (base/spare.h).
 * So the kernel keeps the old hard limit, and these hooks report and enforce the lower one.
 *
 * The lower value has to survive vfork, exec and a restart just as a limit does. It is therefore stored in the soft
 * value of RLIMIT_LOCKS, which Linux has ignored since 2.4.25, on top of a number too large to limit anything.
 */
#define _GNU_SOURCE
#include "real.h"
#include "shared_with_traps.h"
#include "syscalls.h"

#include <sys/resource.h>

#define STORED (1ull << 62)

static bool is_stored(rlim_t value)
{
    return value >> 32 == STORED >> 32;
}

long limit_open_files(const struct rlimit *wanted, struct rlimit *old)
{
    struct rlimit actual = {0}, store = {0};
    RAW(SYS_prlimit64, 0, RLIMIT_NOFILE, 0, &actual);
    RAW(SYS_prlimit64, 0, RLIMIT_LOCKS, 0, &store);
    if (store.rlim_max != RLIM_INFINITY)
        return RAW(SYS_prlimit64, 0, RLIMIT_NOFILE, wanted, old);
    struct rlimit shown = actual;
    if (is_stored(store.rlim_cur) && store.rlim_cur - STORED < shown.rlim_max)
        shown.rlim_max = store.rlim_cur - STORED;
    if (shown.rlim_cur > shown.rlim_max)
        shown.rlim_cur = shown.rlim_max;
    if (wanted) {
        if (wanted->rlim_cur > wanted->rlim_max)
            return -EINVAL;
        if (wanted->rlim_max > shown.rlim_max && RAW(SYS_geteuid) != 0)
            return -EPERM;
        bool is_lower = wanted->rlim_max < actual.rlim_max;
        actual.rlim_cur = wanted->rlim_cur;
        long error = RAW(SYS_prlimit64, 0, RLIMIT_NOFILE, is_lower ? &actual : wanted, 0);
        if (error)
            return error;
        store.rlim_cur = is_lower ? STORED + wanted->rlim_max : RLIM_INFINITY;
        RAW(SYS_prlimit64, 0, RLIMIT_LOCKS, &store, 0);
    }
    if (old)
        *old = shown;
    return 0;
}

HOOK int prlimit(pid_t pid, __rlimit_resource_t resource, const struct rlimit *wanted, struct rlimit *old)
{
    bool is_hooked = resource == RLIMIT_NOFILE && jacket_is_on() && (!pid || pid == RAW(SYS_getpid));
    long error = is_hooked ? limit_open_files(wanted, old) : RAW(SYS_prlimit64, pid, resource, wanted, old);
    if (error) {
        errno = (int)-error;
        return -1;
    }
    if (resource == RLIMIT_LOCKS && old && is_stored(old->rlim_cur))
        old->rlim_cur = RLIM_INFINITY;
    return 0;
}

HOOK int getrlimit(__rlimit_resource_t resource, struct rlimit *old)
{
    return prlimit(0, resource, NULL, old);
}

HOOK int setrlimit(__rlimit_resource_t resource, const struct rlimit *wanted)
{
    return prlimit(0, resource, wanted, NULL);
}

HOOK int prlimit64(pid_t pid, __rlimit_resource_t resource, const struct rlimit64 *wanted, struct rlimit64 *old)
{
    return prlimit(pid, resource, (const struct rlimit *)wanted, (struct rlimit *)old);
}

HOOK int getrlimit64(__rlimit_resource_t resource, struct rlimit64 *old)
{
    return prlimit64(0, resource, NULL, old);
}

HOOK int setrlimit64(__rlimit_resource_t resource, const struct rlimit64 *wanted)
{
    return prlimit64(0, resource, wanted, NULL);
}
