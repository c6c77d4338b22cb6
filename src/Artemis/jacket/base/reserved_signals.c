#define _GNU_SOURCE
#include "reserved_signals.h"
#include "arena.h"
#include "syscalls.h"

enum { HAS_RESTORER = 0x04000000 };

bool calls_are_trapped, bypasses_library, sigsys_is_reserved;
static struct signal_action installed, wanted_for_sigsys, wanted_for_jacket;

/* Unwinders recognize a signal frame by exactly these instructions. */
__attribute__((naked)) static void return_from_trap(void)
{
    __asm__("movq $15, %rax\n syscall");
}

/* The handler blocks nothing: a trapped call may wait, and a signal handler may make another one meanwhile. */
void reserve_sigsys(void (*handler)(int, siginfo_t *, void *))
{
    uint64_t sigsys = 1ull << (SIGSYS - 1);
    if (sigsys_is_reserved)
        return;
    installed = (struct signal_action){.handler = (uint64_t)handler, .restorer = (uint64_t)return_from_trap,
                                       .flags = SA_SIGINFO | SA_NODEFER | SA_RESTART | HAS_RESTORER};
    RAW(SYS_rt_sigaction, SIGSYS, &installed, &wanted_for_sigsys, 8);
    RAW(SYS_rt_sigprocmask, SIG_UNBLOCK, &sigsys, 0, 8);
    sigsys_is_reserved = true;
}

void reserved_action(int number, const struct signal_action *wanted, struct signal_action *old)
{
    struct signal_action *recorded = number == SIGSYS ? &wanted_for_sigsys : &wanted_for_jacket;
    struct signal_action next = wanted ? *wanted : *recorded;
    if (old)
        *old = *recorded;
    if (arena_stands && ARENA_OWNER && ARENA_OWNER != RAW(SYS_getpid))
        return; /* a child of vfork, in its parent's memory */
    *recorded = next;
    /* A goroutine's stack has no room for a handler, and Go says so here. Other signal stacks may be too small. */
    if (number == SIGSYS && (next.flags & SA_ONSTACK)) {
        installed.flags |= SA_ONSTACK;
        RAW(SYS_rt_sigaction, SIGSYS, &installed, 0, 8);
    }
}

void forward_sigsys(siginfo_t *info, void *context)
{
    uint64_t handler = wanted_for_sigsys.handler;
    if (handler == (uint64_t)SIG_DFL) {
        RAW(SYS_rt_sigaction, SIGSYS, &(struct signal_action){0}, 0, 8);
        RAW(SYS_tgkill, RAW(SYS_getpid), RAW(SYS_gettid), SIGSYS);
    } else if (handler != (uint64_t)SIG_IGN) {
        ((void (*)(int, siginfo_t *, void *))handler)(SIGSYS, info, context);
    }
}
