/* Writes at an offset, for the write log. The hooks of write and writev are in channels.c. */
#define _GNU_SOURCE
#include "real.h"
#include "file_writes.h"

#include <sys/syscall.h>

bool write_tracked(struct write_call call, ssize_t *result)
{
    if (!writes_may_record(&call))
        return false;
    pthread_testcancel(); /* a recorded write bypasses the C library's cancellation point */
    if (!writes_try(&call, result))
        return false;
    if (*result < 0) {
        errno = (int)-*result;
        *result = -1;
    }
    return true;
}

HOOK ssize_t pwrite(int descriptor, const void *buffer, size_t bytes, off_t offset)
{
    ssize_t result = 0;
    struct write_call call = {SYS_pwrite64, descriptor, buffer, bytes, offset, 0};
    return offset >= 0 && write_tracked(call, &result) ? result : real()->pwrite(descriptor, buffer, bytes, offset);
}

HOOK ssize_t pwritev(int descriptor, const struct iovec *parts, int count, off_t offset)
{
    ssize_t result = 0;
    struct write_call call = {SYS_pwritev, descriptor, parts, (uint64_t)count, offset, 0};
    return offset >= 0 && write_tracked(call, &result) ? result : real()->pwritev(descriptor, parts, count, offset);
}

HOOK ssize_t pwritev2(int descriptor, const struct iovec *parts, int count, off_t offset, int flags)
{
    ssize_t result = 0;
    struct write_call call = {SYS_pwritev2, descriptor, parts, (uint64_t)count, offset, flags};
    return offset >= 0 && write_tracked(call, &result) ? result
                                                       : real()->pwritev2(descriptor, parts, count, offset, flags);
}

/* The names with 64 are the same functions on this architecture. */
extern __typeof__(pwrite) pwrite64 __attribute__((visibility("default"), alias("pwrite")));
extern __typeof__(pwritev) pwritev64 __attribute__((visibility("default"), alias("pwritev")));
extern __typeof__(pwritev2) pwritev64v2 __attribute__((visibility("default"), alias("pwritev2")));
