/*
 * Two processes keep patterns in AVX registers while they wait inside two nested signal handlers. The inner one is on
 * an alternate stack. When the file "go" exists, they return, and each reports whether the patterns have survived, and
 * how many of its two frames point to registers at a new address.
 */
#include "../program.h"

#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <ucontext.h>

static int moved, intact;

static void raise_with_pattern(int signal)
{
    unsigned char before[32], after[32];
    long call = SYS_kill, self = getpid();
    for (unsigned i = 0; i < sizeof before; i++)
        before[i] = (unsigned char)(signal + i);
    __asm__ volatile("vmovdqu %[before], %%ymm9\n syscall\n vmovdqu %%ymm9, %[after]"
                     : [after] "=m"(after), "+a"(call)
                     : [before] "m"(before), "D"(self), "S"((long)signal)
                     : "rcx", "r11", "xmm9", "memory");
    intact += memcmp(before, after, sizeof before) == 0;
}

static void handle(int signal, siginfo_t *info, void *frame)
{
    (void)info;
    volatile ucontext_t *context = frame;
    const void *registers = context->uc_mcontext.fpregs;
    if (signal == SIGUSR1) {
        raise_with_pattern(SIGUSR2);
    } else {
        MUST(write(1, "waiting\n", 8) == 8);
        while (access("go", F_OK) != 0)
            rest_ms(5);
    }
    moved += context->uc_mcontext.fpregs != registers;
}

int main(void)
{
    stack_t alternate = {.ss_sp = malloc(1 << 16), .ss_size = 1 << 16};
    struct sigaction outer = {.sa_sigaction = handle, .sa_flags = SA_SIGINFO};
    struct sigaction inner = {.sa_sigaction = handle, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    MUST(sigaltstack(&alternate, NULL) == 0);
    MUST(sigaction(SIGUSR1, &outer, NULL) == 0 && sigaction(SIGUSR2, &inner, NULL) == 0);
    pid_t child = fork();
    MUST(child >= 0);
    raise_with_pattern(SIGUSR1);
    int status = 0;
    MUST(child == 0 || waitpid(child, &status, 0) == child);
    printf("%d intact, %d moved\n", intact, moved);
    return status != 0;
}
