/* Calls on descriptors and their limit: the counterpart of hooks/descriptors.c and hooks/limits.c. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <sys/eventfd.h>
#include "arena.h"
#include "call.h"
#include "locked_files.h"
#include "notes.h"
#include "presence.h"
#include "shared_with_traps.h"

/* A child of vfork has only copies of the jacket's descriptors, and may reuse their numbers. */
static bool is_ours(long fd)
{
    return jacket_owns_fd((int)fd) && ARENA_OWNER == RAW(SYS_getpid);
}

/* A checkpoint may open descriptors, so it waits until the trap returns, which restores the signal mask. */
static long close_descriptor(struct call *call)
{
    mask_own_signal(SIG_BLOCK);
    return is_ours(call->argument[call->number == SYS_close ? 0 : 1]) ? -EBADF : perform(call);
}

static long close_descriptors(struct call *call)
{
    unsigned first = (unsigned)call->argument[0], last = (unsigned)call->argument[1];
    mask_own_signal(SIG_BLOCK);
    return first <= last && jacket_is_on() ? close_between_ours(first, last, (int)call->argument[2]) : perform(call);
}

static long control(struct call *call)
{
    note_command((int)call->argument[0], (int)call->argument[1]);
    return is_ours(call->argument[0]) ? -EBADF : perform(call);
}

static long lock_file(struct call *call)
{
    long result = perform(call);
    if (result == 0 && jacket_is_on())
        locked_file_note((int)call->argument[0], false);
    return result;
}

static long create_semaphore(struct call *call)
{
    hooks_note_semaphore();
    return perform(call);
}

static long limit_descriptors(struct call *call)
{
    const long *a = call->argument;
    if (!jacket_is_on())
        return perform(call);
    if (call->number == SYS_getrlimit)
        return limit_open_files(0, (struct rlimit *)a[1]);
    if (call->number == SYS_setrlimit)
        return limit_open_files((const struct rlimit *)a[1], 0);
    bool is_own = !(int)a[0] || (int)a[0] == RAW(SYS_getpid);
    return is_own ? limit_open_files((const struct rlimit *)a[2], (struct rlimit *)a[3]) : perform(call);
}

const struct rule descriptor_rules[] = {
    TRAP_IF(close, close_descriptor, IF_AT_LEAST, 0, JACKET_FD_FIRST),
    TRAP_IF(dup2, close_descriptor, IF_AT_LEAST, 1, JACKET_FD_FIRST),
    TRAP_IF(dup3, close_descriptor, IF_AT_LEAST, 1, JACKET_FD_FIRST),
    TRAP_IF(close_range, close_descriptors, IF_AT_LEAST, 1, JACKET_FD_FIRST),
    TRAP_IF(fcntl, control, IF_AT_LEAST, 1, F_SETOWN), TRAP_IF(fcntl, control, IF_EQUAL, 1, F_GETFD),
    TRAP(flock, lock_file), TRAP_IF(eventfd2, create_semaphore, IF_ANY_BIT, 1, EFD_SEMAPHORE),
    TRAP_IF(getrlimit, limit_descriptors, IF_EQUAL, 0, RLIMIT_NOFILE),
    TRAP_IF(setrlimit, limit_descriptors, IF_EQUAL, 0, RLIMIT_NOFILE),
    TRAP_IF(prlimit64, limit_descriptors, IF_EQUAL, 1, RLIMIT_NOFILE),
    {0},
};
