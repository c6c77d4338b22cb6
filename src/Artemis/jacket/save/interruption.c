#define _GNU_SOURCE
#include "interruption.h"
#include <errno.h>
#include <linux/futex.h>
#include <signal.h>
#include "process.h"
#include "syscalls.h"

#define SYSCALL_BYTES 2

/* Calls that wait for another party, and that fail with EINTR after a handler without SA_RESTART. */
static bool is_wait(greg_t call, greg_t second)
{
    switch (call) {
    case SYS_read:
    case SYS_readv:
    case SYS_write:
    case SYS_writev:
    case SYS_recvfrom:
    case SYS_recvmsg:
    case SYS_sendto:
    case SYS_sendmsg:
    case SYS_accept:
    case SYS_accept4:
    case SYS_wait4:
    case SYS_waitid:
    case SYS_flock:
        return true;
    default:
        return call == SYS_futex && ((second & FUTEX_CMD_MASK) == FUTEX_WAIT ||
                                     (second & FUTEX_CMD_MASK) == FUTEX_WAIT_BITSET);
    }
}

/* The syscall instruction leaves its return address in rcx, and the kernel moves rip back by its length. */
static bool restarts_wait(const greg_t *registers)
{
    const unsigned char *code = (const unsigned char *)registers[REG_RIP];
    return registers[REG_RCX] == registers[REG_RIP] + SYSCALL_BYTES &&
           is_wait(registers[REG_RAX], registers[REG_RSI]) && code[0] == 0x0f && code[1] == 0x05;
}

static bool interrupts(int signal)
{
    struct kernel_action action = {0};
    RAW(SYS_rt_sigaction, signal, 0, &action, 8);
    return action.handler > (uint64_t)SIG_IGN && !(action.flags & SA_RESTART);
}

void interruption_pass_on(ucontext_t *context)
{
    greg_t *registers = context->uc_mcontext.gregs;
    /* Every thread sees the signals of its process as pending. The kernel prefers the main thread for them. */
    if (!restarts_wait(registers) || RAW(SYS_gettid) != RAW(SYS_getpid))
        return;
    uint64_t pending = 0;
    RAW(SYS_rt_sigpending, &pending, 8);
    for (pending &= ~context->uc_sigmask.__val[0]; pending; pending &= pending - 1)
        if (interrupts(__builtin_ctzll(pending) + 1)) {
            registers[REG_RIP] += SYSCALL_BYTES;
            registers[REG_RAX] = -EINTR;
            return;
        }
}
