/*
 * Waits that a checkpoint would end with EINTR: the counterpart of hooks/waits.c and hooks/sleeps.c. The Go runtime
 * repeats its own waits, and the rules let those pass.
 */
#define _GNU_SOURCE
#include <linux/futex.h>
#include <sys/time.h>
#include <time.h>
#include "call.h"
#include "reserved_signals.h"
#include "traps.h"

enum { BY_CHECKPOINT = -4095, NS_PER_S = 1000000000, NS_PER_MS = 1000000, NS_PER_US = 1000, MASK_BYTES = 8 };

/* The last argument of pselect6. */
struct sized_mask {
    long mask, size;
};

/* Like perform, but at a known address. */
long perform_wait(const struct call *call) __attribute__((visibility("hidden")));
extern const char after_wait[] __attribute__((visibility("hidden")));
__asm__(".pushsection .text\n"
        "perform_wait: mov (%rdi), %rax\n mov 16(%rdi), %rsi\n mov 24(%rdi), %rdx\n mov 32(%rdi), %r10\n"
        "mov 40(%rdi), %r8\n mov 48(%rdi), %r9\n mov 8(%rdi), %rdi\n syscall\n"
        "after_wait: ret\n"
        ".popsection");

void traps_hide_interruption(ucontext_t *context)
{
    greg_t *registers = context->uc_mcontext.gregs;
    if (registers[REG_RIP] == (greg_t)after_wait && registers[REG_RAX] == -EINTR)
        registers[REG_RAX] = BY_CHECKPOINT;
}

static struct timespec minus(struct timespec time, uint64_t passed_ns)
{
    time.tv_sec -= (long)(passed_ns / NS_PER_S);
    time.tv_nsec -= (long)(passed_ns % NS_PER_S);
    if (time.tv_nsec < 0) {
        time.tv_sec--;
        time.tv_nsec += NS_PER_S;
    }
    return time.tv_sec < 0 ? (struct timespec){0} : time;
}

/* left: the call's relative timeout, or null. It is reduced before each repetition. */
static long repeat(struct call *call, struct timespec *left)
{
    struct timespec whole = left ? *left : (struct timespec){0};
    uint64_t began_ns = left ? clock_ns(CLOCK_MONOTONIC) : 0;
    long result;
    while ((result = perform_wait(call)) == BY_CHECKPOINT) {
        if (left)
            *left = minus(whole, clock_ns(CLOCK_MONOTONIC) - began_ns);
        if (left && call->number == SYS_epoll_pwait)
            call->argument[3] = left->tv_sec * 1000 + (left->tv_nsec + NS_PER_MS - 1) / NS_PER_MS;
    }
    return result;
}

#define REPEAT(left, name, ...) repeat(&(struct call){.number = SYS_##name, .argument = {__VA_ARGS__}}, left)

/*
 * Returns the mask to wait with, and blocks all signals until the trap returns. So a signal that arrives during a
 * checkpoint interrupts the repeated wait, and is not handled unnoticed before it.
 */
static uint64_t hold_signals(const struct call *call, long given)
{
    uint64_t all = ~0ull, mask = given ? *(const uint64_t *)given : *call->mask;
    RAW(SYS_rt_sigprocmask, SIG_SETMASK, &all, 0, MASK_BYTES);
    return mask & ~reserved_signals();
}

static struct timespec *from_ms(struct timespec *time, int ms)
{
    *time = (struct timespec){ms / 1000, (long)(ms % 1000) * NS_PER_MS};
    return ms < 0 ? 0 : time;
}

static struct timespec *copy_of(struct timespec *time, long given)
{
    if (given)
        *time = *(const struct timespec *)given;
    return given ? time : 0;
}

static long wait_by_poll(struct call *call)
{
    const long *a = call->argument;
    bool is_plain = call->number == SYS_poll;
    struct timespec time, *left = is_plain ? from_ms(&time, (int)a[2]) : (struct timespec *)a[2];
    uint64_t mask = hold_signals(call, is_plain ? 0 : a[3]);
    return REPEAT(left, ppoll, a[0], a[1], (long)left, (long)&mask, MASK_BYTES);
}

static long select_for(const struct call *call, struct timespec *left, long given_mask)
{
    const long *a = call->argument;
    uint64_t mask = hold_signals(call, given_mask);
    struct sized_mask sized = {(long)&mask, MASK_BYTES};
    return REPEAT(left, pselect6, a[0], a[1], a[2], a[3], (long)left, (long)&sized);
}

static long wait_by_pselect(struct call *call)
{
    const struct sized_mask *sized = (const struct sized_mask *)call->argument[5];
    return select_for(call, (struct timespec *)call->argument[4], sized ? sized->mask : 0);
}

static long wait_by_select(struct call *call)
{
    struct timeval *timeout = (struct timeval *)call->argument[4];
    if (!timeout)
        return select_for(call, 0, 0);
    struct timespec left = {timeout->tv_sec + timeout->tv_usec / 1000000, timeout->tv_usec % 1000000 * NS_PER_US};
    long result = select_for(call, &left, 0);
    *timeout = (struct timeval){left.tv_sec, left.tv_nsec / NS_PER_US};
    return result;
}

static long wait_by_epoll(struct call *call)
{
    const long *a = call->argument;
    struct timespec time;
    uint64_t mask = hold_signals(call, call->number == SYS_epoll_wait ? 0 : a[4]);
    if (call->number != SYS_epoll_pwait2)
        return REPEAT(from_ms(&time, (int)a[3]), epoll_pwait, a[0], a[1], a[2], a[3], (long)&mask, MASK_BYTES);
    struct timespec *left = copy_of(&time, a[3]);
    return REPEAT(left, epoll_pwait2, a[0], a[1], a[2], (long)left, (long)&mask, MASK_BYTES);
}

static long sleep_for(const struct call *call, long wanted, long rest)
{
    struct timespec left;
    if (!copy_of(&left, wanted))
        return -EFAULT;
    uint64_t mask = hold_signals(call, 0);
    long result = REPEAT(&left, ppoll, 0, 0, (long)&left, (long)&mask, MASK_BYTES);
    if (result == -EINTR && rest)
        *(struct timespec *)rest = left;
    return result;
}

static long wait_for_time(struct call *call)
{
    const long *a = call->argument;
    if (call->number == SYS_nanosleep)
        return sleep_for(call, a[0], a[1]);
    if (a[1] & TIMER_ABSTIME)
        return repeat(call, 0);
    int clock = (int)a[0];
    bool is_elapsed_time = clock == CLOCK_REALTIME || clock == CLOCK_MONOTONIC || clock == CLOCK_BOOTTIME;
    return is_elapsed_time ? sleep_for(call, a[2], a[3]) : perform(call);
}

static long wait_for_handler(struct call *call)
{
    uint64_t mask = hold_signals(call, call->number == SYS_pause ? 0 : call->argument[0]);
    return REPEAT(0, rt_sigsuspend, (long)&mask, MASK_BYTES);
}

static long wait_for_signal(struct call *call)
{
    const long *a = call->argument;
    if (!a[0])
        return -EFAULT;
    uint64_t set = *(const uint64_t *)a[0] & ~reserved_signals();
    struct timespec time, *left = copy_of(&time, a[2]);
    return REPEAT(left, rt_sigtimedwait, (long)&set, a[1], (long)left, a[3]);
}

/* The operations from FUTEX_WAIT_BITSET on take an absolute time. Go uses none of them. */
static long wait_for_futex(struct call *call)
{
    return repeat(call, 0);
}

/* The Go runtime gives epoll_pwait no mask size, and does not ask nanosleep for the remaining time. */
const struct rule wait_rules[] = {
    TRAP_IF(futex, wait_for_futex, IF_TIMED, 1, FUTEX_WAIT_BITSET & ~FUTEX_WAKE),
    TRAP_IF(epoll_pwait, wait_by_epoll, IF_EQUAL, 5, MASK_BYTES), TRAP_IF(nanosleep, wait_for_time, IF_ANY_BIT, 1, ~0u),
    TRAP_IF(epoll_wait, wait_by_epoll, IF_ANY_BIT, 3, ~0u), TRAP(epoll_pwait2, wait_by_epoll),
    TRAP(poll, wait_by_poll), TRAP(ppoll, wait_by_poll), TRAP(select, wait_by_select), TRAP(pselect6, wait_by_pselect),
    TRAP(clock_nanosleep, wait_for_time), TRAP(pause, wait_for_handler), TRAP(rt_sigsuspend, wait_for_handler),
    TRAP(rt_sigtimedwait, wait_for_signal),
    {0},
};
