/*
 * syscall(), through which libuv and others work on files. Such a call gets the handler of its trap, without a filter.
 * And pkey_alloc: a checkpoint cannot save protection keys, so a group has none to give out. Programs such as Node then
 * work as on a processor without them.
 */
#define _GNU_SOURCE
#include "real.h"
#include "file_access.h"
#include "generated_code.h"
#include "handler.h"

#define TEXT(number) #number
#define PASS(number) "cmp $" TEXT(number) ", %edi\n je 1f\n"
#define DIVERT(number) "cmp $" TEXT(number) ", %edi\n je diverted_call\n"
#define ANNOUNCE(number) "cmp $" TEXT(number) ", %edi\n je 2f\n"

static __attribute__((used)) long failed_call(long result)
{
    errno = (int)-result;
    return -1;
}

static __attribute__((used)) long diverted_call(int number, long a, long b, long c, long d, long e)
{
    long result = handle_call(&(struct call){.number = number, .argument = {a, b, c, d, e}});
    return result < 0 ? failed_call(result) : result;
}

static __attribute__((used)) void announced_call(int number, long a, long b, long c, long d)
{
    file_access_before_call(number, (const long[]){a, b, c, d});
    generated_code_before_call(number, a, b, c, d);
}

HOOK int pkey_alloc(unsigned flags, unsigned rights)
{
    return (int)diverted_call(SYS_pkey_alloc, flags, rights, 0, 0, 0);
}

/* It has no stack frame, which clone would not survive. It needs no dlsym, because allocators call it very early. */
__asm__(".pushsection .text\n .globl syscall\n .type syscall, @function\n syscall:\n .cfi_startproc\n"
        PASS(SYS_futex) /* the most frequent by far */
        DIVERT(SYS_statx) DIVERT(SYS_stat) DIVERT(SYS_lstat) DIVERT(SYS_fstat) DIVERT(SYS_newfstatat)
        DIVERT(SYS_getdents64) DIVERT(SYS_pkey_alloc) DIVERT(SYS_bind) DIVERT(SYS_listen) DIVERT(SYS_connect)
        DIVERT(SYS_open) DIVERT(SYS_openat) DIVERT(SYS_openat2) DIVERT(SYS_creat) DIVERT(SYS_truncate)
        DIVERT(SYS_ftruncate) DIVERT(SYS_unlink) DIVERT(SYS_unlinkat) DIVERT(SYS_rmdir) DIVERT(SYS_rename)
        DIVERT(SYS_renameat) DIVERT(SYS_renameat2) DIVERT(SYS_link) DIVERT(SYS_linkat) DIVERT(SYS_symlink)
        DIVERT(SYS_symlinkat) DIVERT(SYS_mkdir) DIVERT(SYS_mkdirat) DIVERT(SYS_mknod) DIVERT(SYS_mknodat)
        DIVERT(SYS_chmod) DIVERT(SYS_fchmod) DIVERT(SYS_fchmodat) DIVERT(SYS_fchmodat2) DIVERT(SYS_utime)
        DIVERT(SYS_utimes) DIVERT(SYS_futimesat) DIVERT(SYS_utimensat) DIVERT(SYS_setxattr) DIVERT(SYS_lsetxattr)
        DIVERT(SYS_fsetxattr) DIVERT(SYS_removexattr) DIVERT(SYS_lremovexattr) DIVERT(SYS_fremovexattr)
        DIVERT(SYS_chown) DIVERT(SYS_lchown) DIVERT(SYS_fchown) DIVERT(SYS_fchownat)
        DIVERT(SYS_execve) DIVERT(SYS_execveat) DIVERT(SYS_madvise) DIVERT(SYS_process_madvise)
        DIVERT(SYS_timer_create) DIVERT(SYS_kill) DIVERT(SYS_pidfd_send_signal)
        DIVERT(SYS_landlock_restrict_self)
        ANNOUNCE(SYS_mmap) ANNOUNCE(SYS_mprotect) ANNOUNCE(SYS_pkey_mprotect) ANNOUNCE(SYS_shmat) ANNOUNCE(SYS_prctl)
        ANNOUNCE(SYS_seccomp) ANNOUNCE(SYS_clone) ANNOUNCE(SYS_clone3) ANNOUNCE(SYS_fork) ANNOUNCE(SYS_vfork)
        ANNOUNCE(SYS_mremap) ANNOUNCE(SYS_write) ANNOUNCE(SYS_writev) ANNOUNCE(SYS_pwrite64) ANNOUNCE(SYS_pwritev)
        ANNOUNCE(SYS_pwritev2) ANNOUNCE(SYS_sendfile) ANNOUNCE(SYS_splice) ANNOUNCE(SYS_copy_file_range)
        ANNOUNCE(SYS_fallocate) ANNOUNCE(SYS_ioctl)
        "1: mov %rdi, %rax\n mov %rsi, %rdi\n mov %rdx, %rsi\n mov %rcx, %rdx\n"
        "mov %r8, %r10\n mov %r9, %r8\n mov 8(%rsp), %r9\n"
        "syscall\n"
        "mov %rax, %rdi\n cmp $-4095, %rax\n jae failed_call\n ret\n"
        ".cfi_endproc\n"
        "2: " SAVE_ARGUMENTS "call announced_call\n" RESTORE_ARGUMENTS "jmp 1b\n"
        ".size syscall, . - syscall\n .popsection");
