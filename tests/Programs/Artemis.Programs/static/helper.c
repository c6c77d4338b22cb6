/*
 * helper STEP... [PROGRAM ARGUMENT...]: is static, and is recognized as a Go executable. A step is "nobody" (becomes
 * that user), "jail" (makes the working directory its root), "sandbox" (a filter kills it for symlink) or "write".
 */
#include "../program.h"

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

__attribute__((used, section(".go.buildinfo"))) static const char build_info[] = "none";

static void enter_sandbox(void)
{
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_symlink, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
    MUST(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0);
    MUST(syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_TSYNC, &filter) == 0);
}

int main(int count, char **arguments)
{
    for (int i = 1; i < count; i++) {
        if (strcmp(arguments[i], "nobody") == 0)
            MUST(setuid(65534) == 0);
        else if (strcmp(arguments[i], "jail") == 0)
            MUST(chroot(".") == 0);
        else if (strcmp(arguments[i], "sandbox") == 0)
            enter_sandbox();
        else if (strcmp(arguments[i], "write") == 0)
            MUST(fopen("written", "w") != NULL);
        else
            MUST(execvp(arguments[i], arguments + i) == 0);
    }
}
