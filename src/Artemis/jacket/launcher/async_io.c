/*
 * A checkpoint cannot save io_uring or kernel AIO. So the group sees a kernel that has neither, and programs fall back
 * to ordinary I/O. A hook would not do: liburing makes its system calls inline.
 */
#define _GNU_SOURCE
#include "launcher.h"
#include "../allowances.h"

#include <errno.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

/* The filter is installed even if it allows everything: the server expects exactly one more than it has itself. */
void hide_async_io(char *const *environment)
{
    uint32_t verdict = is_allowed(environment, "async-io") ? SECCOMP_RET_ALLOW : SECCOMP_RET_ERRNO | ENOSYS;
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AUDIT_ARCH_X86_64, 0, 4),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_io_uring_setup, 1, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_io_setup, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, verdict),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
    if (prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) != 0)
        warn("io_uring and AIO cannot be hidden (seccomp: %s). A program that uses them gets no checkpoints.",
             strerror(errno));
}
