/* The C library's other ways to write to a file. They only tell the write log that it lacks their ranges. */
#define _GNU_SOURCE
#include "real.h"
#include "writes.h"

#define UNLOGGED(descriptor, call) \
    writes_bypassed(descriptor); \
    return real()->call

HOOK ssize_t sendfile(int to, int from, off_t *offset, size_t bytes)
{
    UNLOGGED(to, sendfile(to, from, offset, bytes));
}

HOOK ssize_t splice(int from, loff_t *from_offset, int to, loff_t *to_offset, size_t bytes, unsigned flags)
{
    UNLOGGED(to, splice(from, from_offset, to, to_offset, bytes, flags));
}

HOOK ssize_t copy_file_range(int from, loff_t *from_offset, int to, loff_t *to_offset, size_t bytes, unsigned flags)
{
    UNLOGGED(to, copy_file_range(from, from_offset, to, to_offset, bytes, flags));
}

HOOK ssize_t __write(int descriptor, const void *buffer, size_t bytes)
{
    UNLOGGED(descriptor, __write(descriptor, buffer, bytes));
}

HOOK ssize_t __pwrite64(int descriptor, const void *buffer, size_t bytes, off_t offset)
{
    UNLOGGED(descriptor, __pwrite64(descriptor, buffer, bytes, offset));
}

HOOK int aio_write(struct aiocb *request)
{
    UNLOGGED(request->aio_fildes, aio_write(request));
}

HOOK int lio_listio(int mode, struct aiocb *const requests[restrict], int count, struct sigevent *restrict event)
{
    for (int i = 0; i < count; i++)
        if (requests[i] && requests[i]->aio_lio_opcode == LIO_WRITE)
            writes_bypassed(requests[i]->aio_fildes);
    return real()->lio_listio(mode, requests, count, event);
}

HOOK void backtrace_symbols_fd(void *const *addresses, int count, int descriptor)
{
    UNLOGGED(descriptor, backtrace_symbols_fd(addresses, count, descriptor));
}

HOOK int ioctl(int descriptor, unsigned long request, ...)
{
    va_list rest;
    va_start(rest, request);
    void *argument = va_arg(rest, void *);
    va_end(rest);
    if (writes_is_clone((uint32_t)request))
        writes_bypassed(descriptor);
    return real()->ioctl(descriptor, request, argument);
}

/* Since glibc 2.37, these four use no stream. */
HOOK int __vdprintf_chk(int descriptor, int flag, const char *format, va_list values)
{
    UNLOGGED(descriptor, __vdprintf_chk(descriptor, flag, format, values));
}

HOOK int vdprintf(int descriptor, const char *format, va_list values)
{
    UNLOGGED(descriptor, vdprintf(descriptor, format, values));
}

HOOK int __dprintf_chk(int descriptor, int flag, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    int result = __vdprintf_chk(descriptor, flag, format, values);
    va_end(values);
    return result;
}

HOOK int dprintf(int descriptor, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    int result = vdprintf(descriptor, format, values);
    va_end(values);
    return result;
}

/* The names with 64 are the same functions on this architecture. */
#define SAME(name) extern __typeof__(name##64) name##64 __attribute__((visibility("default"), alias(#name)))
SAME(sendfile);
#pragma GCC diagnostic ignored "-Wattribute-alias" /* struct aiocb64 has the layout of struct aiocb */
SAME(aio_write);
SAME(lio_listio);
