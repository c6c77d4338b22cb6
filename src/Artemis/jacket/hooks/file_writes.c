/* Writes at an offset and fallocate, for the write log. The hooks of write and writev are in channels.c. */
#define _GNU_SOURCE
#include "real.h"
#include "file_writes.h"

#include "syscalls.h"
#include "udp_peers.h"

bool write_tracked(struct write_call call, ssize_t *result)
{
    struct logged_write logged;
    pthread_testcancel(); /* a logged write bypasses the C library's cancellation point */
    udp_sending(call.descriptor, NULL, 0);
    if (!call.count || !writes_begin(&logged, call.descriptor))
        return false;
    *result = RAW(call.number, call.descriptor, call.data, call.count, call.offset, 0, call.flags);
    writes_end(&logged, call.offset, *result);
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
    return write_tracked(call, &result) ? result : real()->pwritev2(descriptor, parts, count, offset, flags);
}

HOOK int fallocate(int descriptor, int mode, off_t offset, off_t bytes)
{
    struct logged_write logged;
    pthread_testcancel();
    if (!writes_begin(&logged, descriptor))
        return real()->fallocate(descriptor, mode, offset, bytes);
    long error = RAW(SYS_fallocate, descriptor, mode, offset, bytes);
    bool moves_data = mode & ~(FALLOC_FL_KEEP_SIZE | FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE);
    writes_end(&logged, offset, error || moves_data ? -1 : mode & ~FALLOC_FL_KEEP_SIZE ? bytes : 0);
    errno = error ? (int)-error : errno;
    return error ? -1 : 0;
}

/* It changes no data, but it does change the times. */
HOOK int posix_fallocate(int descriptor, off_t offset, off_t bytes)
{
    struct logged_write logged;
    if (!writes_begin(&logged, descriptor))
        return real()->posix_fallocate(descriptor, offset, bytes);
    long error = RAW(SYS_fallocate, descriptor, 0, offset, bytes);
    writes_end(&logged, offset, error);
    return error == -EOPNOTSUPP ? real()->posix_fallocate(descriptor, offset, bytes) : (int)-error;
}

/* The names with 64 are the same functions on this architecture. */
extern __typeof__(pwrite) pwrite64 __attribute__((visibility("default"), alias("pwrite")));
extern __typeof__(fallocate) fallocate64 __attribute__((visibility("default"), alias("fallocate")));
extern __typeof__(posix_fallocate) posix_fallocate64 __attribute__((visibility("default"), alias("posix_fallocate")));
extern __typeof__(pwritev) pwritev64 __attribute__((visibility("default"), alias("pwritev")));
extern __typeof__(pwritev2) pwritev64v2 __attribute__((visibility("default"), alias("pwritev2")));
