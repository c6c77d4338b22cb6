#define _GNU_SOURCE
#include "stopped.h"
#include <sys/wait.h>
#include "process.h"
#include "signals.h"
#include "syscalls.h"

#define LOOK_NS 100000
#define REST_NS 20000000
#define PATIENCE_NS 10000000000ull

static bool take(int signal, siginfo_t *info, uint64_t wait_ns)
{
    uint64_t set = 1ull << (signal - 1);
    struct kernel_timespec wait = {(int64_t)(wait_ns / 1000000000), (int64_t)(wait_ns % 1000000000)};
    return RAW(SYS_rt_sigtimedwait, &set, info, &wait, 8) == signal;
}

static bool moves(struct held *one, uint32_t from, enum held_step to)
{
    return __atomic_compare_exchange_n(&one->step, &from, to, false, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST);
}

/* False when it has been long enough. */
static bool rest(uint64_t since)
{
    RAW(SYS_nanosleep, &(struct kernel_timespec){.nanoseconds = LOOK_NS}, 0);
    return clock_ns(1) - since < PATIENCE_NS;
}

static bool has_news(int which, uint32_t pid, int kinds, siginfo_t *info)
{
    info->si_pid = 0;
    return RAW(SYS_waitid, which, pid, info, kinds | WNOHANG | __WALL, 0) == 0 && info->si_pid;
}

static bool hears_of_stops(void)
{
    struct kernel_action action;
    RAW(SYS_rt_sigaction, SIGCHLD, 0, &action, 8);
    return action.handler != (uint64_t)SIG_IGN && !(action.flags & SA_NOCLDSTOP);
}

/* False: it has ended or goes on, and the program is to hear of that. */
static bool stop_child(struct held *child)
{
    siginfo_t info = {0};
    uint64_t since = clock_ns(1);
    while (!has_news(P_PID, child->pid, WSTOPPED | WEXITED | WNOWAIT, &info) && child->step < HELD_CONTINUED) {
        if (moves(child, HELD_AWAKE, HELD_TO_STOP))
            RAW(SYS_kill, child->pid, JACKET_SIGNAL);
        if (has_ended(child->pid) || !rest(since))
            break;
    }
    bool is_stopped = info.si_pid && info.si_code == CLD_STOPPED;
    if (is_stopped && hears_of_stops())
        take(SIGCHLD, 0, PATIENCE_NS / 10); /* it is sent a moment after the stop */
    if (is_stopped && !child->signal)
        has_news(P_PID, child->pid, WSTOPPED, &info);
    child->step = HELD_NO_MORE;
    return is_stopped;
}

static bool has_held_child(uint32_t self)
{
    FOR_EACH_HELD(one)
        if (one->parent == self && one->step != HELD_NO_MORE)
            return true;
    return false;
}

/* SIGCHLD waits only once: one of the program's may have been lost in one of ours. */
static void stop_children(uint32_t self)
{
    struct sent_signal own = {.thread = SENT_TO_PROCESS, .number = SIGCHLD};
    siginfo_t other;
    if (!has_held_child(self))
        return;
    bool is_due = take(SIGCHLD, &own.info, 0) && !tells_of_waking(&own.info), may_be_lost = false;
    FOR_EACH_HELD(one)
        if (one->parent == self && one->step != HELD_NO_MORE)
            may_be_lost |= !stop_child(one);
    if (is_due)
        signal_deliver(&own, self);
    else if (may_be_lost || has_news(P_ALL, 0, WEXITED | WNOWAIT, &other))
        RAW(SYS_kill, self, SIGCHLD);
}

/* The parent's wait is to name this signal. In a process group without a parent's shell it does nothing. */
static void stop_by(uint32_t signal, uint32_t self)
{
    uint64_t set = 1ull << (signal - 1);
    struct kernel_action programs;
    RAW(SYS_rt_sigaction, signal, &(struct kernel_action){0}, &programs, 8);
    RAW(SYS_tgkill, self, RAW(SYS_gettid), signal);
    RAW(SYS_rt_sigprocmask, SIG_UNBLOCK, &set, 0, 8);
    RAW(SYS_rt_sigprocmask, SIG_BLOCK, &set, 0, 8);
    RAW(SYS_rt_sigaction, signal, &programs, 0, 8);
}

static bool is_continued(void)
{
    uint64_t waiting = 0;
    RAW(SYS_rt_sigpending, &waiting, 8);
    return waiting & (1ull << (SIGCONT - 1));
}

/* When this returns, somebody has let it go on, or it is held for another cut. */
static void stop_self(struct held *held, uint32_t self)
{
    uint32_t signal = held->signal, round = COMMON->held_round;
    stop_children(self);
    if (signal && signal != SIGSTOP && !is_continued())
        stop_by(signal, self);
    if (round == COMMON->held_round && held->step == HELD_STOPPING && !is_continued())
        RAW(SYS_tgkill, self, RAW(SYS_gettid), SIGSTOP); /* sent to the process, it would let this thread run on */
    if (round == COMMON->held_round)
        moves(held, HELD_STOPPING, HELD_CONTINUED);
}

bool held_waits(void)
{
    uint32_t self = ARENA_OWNER;
    for (struct held *held; (held = held_as(self)) != 0;) {
        if (held->step == HELD_WOKEN) {
            take(SIGCONT, 0, 0);
            moves(held, HELD_WOKEN, HELD_AWAKE);
        }
        if (moves(held, HELD_TO_STOP, HELD_STOPPING))
            stop_self(held, self);
        else if (take(JACKET_SIGNAL, 0, REST_NS) && held->step != HELD_TO_STOP)
            return true;
    }
    return false;
}

/* One whose parent was killed meanwhile, or has not waited for it. */
static void stop_forsaken(struct held *one)
{
    RAW(SYS_kill, one->pid, SIGSTOP);
    one->step = HELD_NO_MORE;
}

void held_stop_again(void)
{
    uint32_t self = (uint32_t)RAW(SYS_getpid), round = COMMON->held_round;
    if (!COMMON->held_count || held_as(self))
        return;
    stop_children(self);
    uint64_t since = clock_ns(1);
    FOR_EACH_HELD(one)
        while (one->step != HELD_NO_MORE && round == COMMON->held_round) {
            bool is_late = !rest(since);
            if (self == 1 && (is_late || has_ended(one->parent)))
                stop_forsaken(one);
            else if (is_late)
                return;
        }
}
