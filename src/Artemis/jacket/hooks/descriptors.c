/*
 * The jacket's descriptors are not the program's: they cannot be closed, copied or copied over. Programs that close
 * everything above some number, as daemons do, get what they expect: all of theirs are closed.
 */
#define _GNU_SOURCE
#include "real.h"
#include "shared_with_traps.h"
#include "syscalls.h"
#include "locked_files.h"
#include "notes.h"

#include <stdarg.h>

/* The program sees ours as numbers that nothing is open at. */
static bool refuse(int descriptor)
{
    if (__builtin_expect(descriptor < JACKET_FD_FIRST || !jacket_owns_fd(descriptor), 1))
        return false;
    errno = EBADF;
    return true;
}

/*
 * A checkpoint may open descriptors of ours. Between the look at which are ours and the call that closes, it waits: it
 * cannot go on without this thread. Only numbers where ours can be are worth two system calls.
 */
static bool hold_checkpoints(unsigned highest, sigset_t *before)
{
    sigset_t ours;
    if (__builtin_expect(highest < JACKET_FD_FIRST || !jacket_is_on(), 1))
        return false;
    sigemptyset(&ours);
    sigaddset(&ours, JACKET_SIGNAL);
    return real()->pthread_sigmask(SIG_BLOCK, &ours, before) == 0;
}

static int let_go(bool held, const sigset_t *before, int result)
{
    if (held)
        real()->pthread_sigmask(SIG_SETMASK, before, NULL);
    return result;
}

HOOK int close(int descriptor)
{
    sigset_t before;
    if (descriptor >= JACKET_FD_FIRST) /* a cancelled thread's cleanup must not hold checkpoints back */
        pthread_testcancel();
    bool held = hold_checkpoints((unsigned)descriptor, &before);
    return let_go(held, &before, refuse(descriptor) ? -1 : real()->close(descriptor));
}

HOOK int __close(int descriptor)
{
    return ALIAS_TARGET(close)(descriptor);
}

HOOK int dup(int from)
{
    return refuse(from) ? -1 : real()->dup(from);
}

HOOK int dup2(int from, int to)
{
    sigset_t before;
    bool held = hold_checkpoints((unsigned)to, &before);
    return let_go(held, &before, refuse(from) || refuse(to) ? -1 : real()->dup2(from, to));
}

HOOK int __dup2(int from, int to)
{
    return ALIAS_TARGET(dup2)(from, to);
}

HOOK int dup3(int from, int to, int flags)
{
    sigset_t before;
    bool held = hold_checkpoints((unsigned)to, &before);
    return let_go(held, &before, refuse(from) || refuse(to) ? -1 : real()->dup3(from, to, flags));
}

/* Asking each descriptor who gets its signals would cost two calls at each checkpoint. */
void note_command(int descriptor, int command)
{
    if ((command == F_OFD_SETLK || command == F_OFD_SETLKW) && jacket_is_on())
        locked_file_note(descriptor, true);
    if (__builtin_expect(command == F_SETOWN || command == F_SETOWN_EX || command == F_SETSIG, 0))
        hooks_note_owner();
}

/* Every command takes one word at most, which a longer number passes through unchanged. */
HOOK int fcntl(int descriptor, int command, ...)
{
    va_list arguments;
    va_start(arguments, command);
    long argument = va_arg(arguments, long);
    va_end(arguments);
    note_command(descriptor, command);
    return refuse(descriptor) ? -1 : real()->fcntl(descriptor, command, argument);
}

HOOK int fcntl64(int descriptor, int command, ...)
{
    va_list arguments;
    va_start(arguments, command);
    long argument = va_arg(arguments, long);
    va_end(arguments);
    note_command(descriptor, command);
    return refuse(descriptor) ? -1 : real()->fcntl64(descriptor, command, argument);
}

HOOK int flock(int descriptor, int operation)
{
    int result = real()->flock(descriptor, operation);
    if (result == 0 && jacket_is_on())
        locked_file_note(descriptor, false);
    return result;
}

long close_between_ours(unsigned first, unsigned last, int flags)
{
    unsigned highest = (unsigned)jacket_highest_fd();
    unsigned from = first;
    for (unsigned at = first < JACKET_FD_FIRST ? JACKET_FD_FIRST : first; at <= highest && at <= last; at++) {
        if (!jacket_owns_fd((int)at))
            continue;
        long error = from < at ? RAW(SYS_close_range, from, at - 1, flags) : 0;
        if (error)
            return error;
        from = at + 1;
    }
    return from > last || from < first ? 0 : RAW(SYS_close_range, from, last, flags);
}

HOOK int close_range(unsigned first, unsigned last, int flags)
{
    sigset_t before;
    if (last < JACKET_FD_FIRST || first > last || !jacket_is_on())
        return real()->close_range(first, last, flags);
    bool held = hold_checkpoints(last, &before);
    long error = close_between_ours(first, last, flags);
    if (error)
        errno = (int)-error;
    return let_go(held, &before, error ? -1 : 0);
}

HOOK void closefrom(int lowest)
{
    close_range(lowest > 0 ? (unsigned)lowest : 0, ~0u, 0);
}

/* Kernels before 6.5 do not tell whether one is a semaphore. */
HOOK int eventfd(unsigned count, int flags)
{
    if (flags & EFD_SEMAPHORE)
        hooks_note_semaphore();
    return real()->eventfd(count, flags);
}
