#define _GNU_SOURCE
#include "held.h"

struct held *held_as(uint32_t pid)
{
    FOR_EACH_HELD(one)
        if (one->pid == pid && one->step != HELD_NO_MORE)
            return one;
    return 0;
}

/* A process keeps its record: one of its threads may have been stopped while it looked there. */
static struct held *record_for(uint32_t pid)
{
    FOR_EACH_HELD(one)
        if (one->pid == pid)
            return one;
    FOR_EACH_HELD(one)
        if (one->step == HELD_NO_MORE && has_ended(one->pid))
            return one;
    return COMMON->held_count < HELD_MOST ? &COMMON->held[COMMON->held_count] : 0;
}

bool held_add(uint32_t pid, uint32_t parent, uint32_t signal, enum held_step step)
{
    struct held *record = record_for(pid);
    if (!record)
        return fail_number(FAILURE_UNSUPPORTED, "More than ", HELD_MOST, " processes were stopped: end some.");
    *record = (struct held){pid, parent, signal, step};
    if (record == &COMMON->held[COMMON->held_count])
        __atomic_fetch_add(&COMMON->held_count, 1, __ATOMIC_SEQ_CST);
    return true;
}

bool tells_of_waking(const siginfo_t *info)
{
    if (info->si_signo == SIGCONT)
        return info->si_pid == 1 && held_as(ARENA_OWNER);
    return info->si_signo == SIGCHLD && info->si_code == CLD_CONTINUED && held_as((uint32_t)info->si_pid);
}
