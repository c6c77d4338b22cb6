/* Keeps the reserved signals deliverable: the counterpart of hooks/masks.c and hooks/handlers.c. */
#define _GNU_SOURCE
#include "call.h"
#include "process_table.h"
#include "reserved_signals.h"
#include "wire.h"

/* The program's handlers for the signals of ends_from_outside. */
static uint64_t programs[SIGTERM + 1];

static void note_and_run(int number, siginfo_t *info, void *context)
{
    process_signalled(number, info, context);
    ((void (*)(int, siginfo_t *, void *))programs[number])(number, info, context);
}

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
    struct signal_action action = wanted ? *wanted : (struct signal_action){0};
    struct signal_action *old = (struct signal_action *)a[2];
    uint64_t before = ends_from_outside((int)a[0]) ? programs[a[0]] : 0;
    action.mask &= ~reserved_signals();
    if (ends_from_outside((int)a[0]) && action.handler > (uint64_t)SIG_IGN && (action.flags & SA_SIGINFO)) {
        programs[a[0]] = action.handler;
        action.handler = (uint64_t)note_and_run;
        action.mask |= 1ULL << (JACKET_SIGNAL - 1U);
    }
    long error = RAW(SYS_rt_sigaction, a[0], wanted ? &action : 0, old, a[3]);
    if (!error && old && old->handler == (uint64_t)note_and_run) {
        old->handler = before;
        old->mask &= ~reserved_signals();
    }
    return error;
}

static long send_signal(struct call *call)
{
    if (call->number == SYS_kill)
        process_signalling((int)call->argument[0], (int)call->argument[1]);
    else
        process_signalling_by((int)call->argument[0], (int)call->argument[1]);
    return perform(call);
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
    TRAP(signalfd4, read_signals), TRAP(kill, send_signal), TRAP(pidfd_send_signal, send_signal),
    {0},
};
