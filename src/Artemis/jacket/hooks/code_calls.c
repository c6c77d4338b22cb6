/* Functions that are hooked only for generated_code.h. Allocators call them before dlsym can be used. */
#define _GNU_SOURCE
#include "real.h"
#include <stdarg.h>
#include <threads.h>
#include "generated_code.h"
#include "syscalls.h"

static int with_errno(long result)
{
    if (result < 0)
        errno = (int)-result;
    return result < 0 ? -1 : (int)result;
}

HOOK int mprotect(void *address, size_t bytes, int protection)
{
    generated_code_before_call(SYS_mprotect, (long)address, 0, protection, 0);
    return real_functions.ready ? real_functions.mprotect(address, bytes, protection)
                                : with_errno(RAW(SYS_mprotect, address, bytes, protection));
}

HOOK int pkey_mprotect(void *address, size_t bytes, int protection, int key)
{
    generated_code_before_call(SYS_pkey_mprotect, (long)address, 0, protection, 0);
    return real()->pkey_mprotect(address, bytes, protection, key);
}

HOOK int prctl(int option, ...)
{
    va_list rest;
    va_start(rest, option);
    long a = va_arg(rest, long), b = va_arg(rest, long), c = va_arg(rest, long), d = va_arg(rest, long);
    va_end(rest);
    generated_code_before_call(SYS_prctl, option, a, b, c);
    return real_functions.ready ? real_functions.prctl(option, a, b, c, d)
                                : with_errno(RAW(SYS_prctl, option, a, b, c, d));
}

/* The C library's own version bypasses the hook of pthread_create. thrd_join takes the low half of the result. */
HOOK int thrd_create(thrd_t *thread, thrd_start_t function, void *argument)
{
    int error = pthread_create(thread, NULL, (void *(*)(void *))(void *)function, argument);
    return !error ? thrd_success : error == ENOMEM ? thrd_nomem : thrd_error;
}
