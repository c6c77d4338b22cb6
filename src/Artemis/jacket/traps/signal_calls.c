/* Keeps the reserved signals deliverable: the counterpart of hooks/masks.c and hooks/handlers.c. */
#define _GNU_SOURCE
#include "call.h"
#include "reserved_signals.h"

/*
 * The new mask takes effect when the trap returns. Only runtimes set every bit, and only for a moment: an exiting
 * thread may be about to lose its stack. A checkpoint waits for that.
 */
static long set_mask(struct call *call)
{
    const uint64_t *set = (const uint64_t *)call->argument[1];
    uint64_t *old = (uint64_t *)call->argument[2], before = *call->mask;
    unsigned how = (unsigned)call->argument[0];
    if (!set || how > SIG_SETMASK || call->argument[3] != sizeof *set)
        return perform(call);
    uint64_t wanted = how == SIG_BLOCK ? before | *set : how == SIG_UNBLOCK ? before & ~*set : *set;
    *call->mask = wanted & ~(*set == ~0ull ? 1ull << (SIGSYS - 1) : reserved_signals());
    if (old)
        *old = before;
    return 0;
}

static long set_action(struct call *call)
{
    const long *a = call->argument;
    const struct signal_action *wanted = (const struct signal_action *)a[1];
    if (is_reserved((int)a[0])) {
        reserved_action((int)a[0], wanted, (struct signal_action *)a[2]);
        return 0;
    }
    if (!wanted)
        return perform(call);
    struct signal_action action = *wanted;
    action.mask &= ~reserved_signals();
    return RAW(SYS_rt_sigaction, a[0], &action, a[2], a[3]);
}

static long read_signals(struct call *call)
{
    const long *a = call->argument;
    if (!a[1])
        return perform(call);
    uint64_t set = *(const uint64_t *)a[1] & ~reserved_signals();
    return RAW(call->number, a[0], &set, a[2], a[3]);
}

const struct rule signal_rules[] = {
    TRAP(rt_sigprocmask, set_mask), TRAP(rt_sigaction, set_action), TRAP(signalfd, read_signals),
    TRAP(signalfd4, read_signals),
    {0},
};
