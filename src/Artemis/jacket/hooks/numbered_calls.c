/*
 * syscall(), through which libuv and others call statx. And pkey_alloc: a checkpoint cannot save protection keys, so a
 * group has none to give out. Programs such as Node then work as on a processor without them.
 */
#define _GNU_SOURCE
#include "real.h"
#include "identity.h"
#include "syscalls.h"

#define TEXT(number) #number
#define DIVERT(number) "cmp $" TEXT(number) ", %edi\n je diverted_call\n"

static __attribute__((used)) long failed_call(long result)
{
    errno = (int)-result;
    return -1;
}

static __attribute__((used)) long diverted_call(int number, long a, long b, long c, long d, long e)
{
    long result = -ENOSPC;
    if (number != SYS_pkey_alloc)
        result = identity_syscall(number, a, b, c, d, e);
    else if (!jacket_is_on())
        result = RAW(SYS_pkey_alloc, a, b);
    return result < 0 ? failed_call(result) : result;
}

HOOK int pkey_alloc(unsigned flags, unsigned rights)
{
    return (int)diverted_call(SYS_pkey_alloc, flags, rights, 0, 0, 0);
}

/* It has no stack frame, which clone would not survive. It needs no dlsym, because allocators call it very early. */
__asm__(".pushsection .text\n .globl syscall\n .type syscall, @function\n syscall:\n .cfi_startproc\n"
        DIVERT(SYS_statx) DIVERT(SYS_stat) DIVERT(SYS_lstat) DIVERT(SYS_fstat) DIVERT(SYS_newfstatat)
        DIVERT(SYS_getdents64) DIVERT(SYS_pkey_alloc)
        "mov %rdi, %rax\n mov %rsi, %rdi\n mov %rdx, %rsi\n mov %rcx, %rdx\n"
        "mov %r8, %r10\n mov %r9, %r8\n mov 8(%rsp), %r9\n"
        "syscall\n"
        "mov %rax, %rdi\n cmp $-4095, %rax\n jae failed_call\n ret\n"
        ".cfi_endproc\n .size syscall, . - syscall\n .popsection");
