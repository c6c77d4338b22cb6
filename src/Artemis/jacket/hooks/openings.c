/*
 * Opening files for writing, and cutting them: what they held at the last checkpoint is kept before. What the program
 * opens for reading costs a comparison. The C library's own calls of open are not seen here: fopen is.
 */
#define _GNU_SOURCE
#define FILE_HOOKS
#include "real.h"
#include "file_access.h"
#include "keep.h"
#include "writes.h"

#include <stdarg.h>
#include <string.h>

static bool may_change(int flags)
{
    return ((flags & O_ACCMODE) != O_RDONLY || (flags & (O_CREAT | O_TRUNC))) && !(flags & O_PATH);
}

/*
 * A held change blocks all signals. A thread that is cancelled there would run its cleanup with that mask, or wait
 * forever for the C library's cancellation signal. So the hooks act on a pending request first, and defer a later one.
 */
static void defer_cancel(struct change *change)
{
    int before = PTHREAD_CANCEL_DISABLE;
    if (change->is_held)
        pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before);
    change->defers_cancel = before == PTHREAD_CANCEL_ENABLE;
}

/* A pipe may wait for its other end for as long as it likes: a checkpoint does not wait for that. */
static struct change opening_without_cancel(int folder, const char *path, int flags)
{
    struct change change = {.generation = jacket_generation()};
    if (may_change(flags))
        change = change_begin();
    if (change.is_held && !keep_opened(&change, folder, path, flags))
        change_end(&change);
    defer_cancel(&change);
    return change;
}

static struct change opening(int folder, const char *path, int flags)
{
    pthread_testcancel();
    return opening_without_cancel(folder, path, flags);
}

static void end_opening(struct change *change)
{
    change_end(change);
    if (change->defers_cancel)
        pthread_setcancelstate(PTHREAD_CANCEL_ENABLE, NULL);
}

static int opened(struct change *change, int descriptor)
{
    if (change->makes_file && descriptor >= 0)
        keep_made(descriptor, "");
    if (descriptor >= 0)
        file_access_opened(descriptor, change->generation);
    end_opening(change);
    return descriptor;
}

HOOK int open(const char *path, int flags, ...)
{
    va_list arguments;
    va_start(arguments, flags);
    mode_t mode = va_arg(arguments, mode_t);
    va_end(arguments);
    struct change change = opening(AT_FDCWD, path, flags);
    return opened(&change, real()->open(path, flags, mode));
}

HOOK int openat(int folder, const char *path, int flags, ...)
{
    va_list arguments;
    va_start(arguments, flags);
    mode_t mode = va_arg(arguments, mode_t);
    va_end(arguments);
    struct change change = opening(folder, path, flags);
    return opened(&change, real()->openat(folder, path, flags, mode));
}

/* Wrappers of open call these names. The hook of open might call such a wrapper again. */
#define OPENS_FOR_WRAPPER(name) \
    HOOK int name(const char *path, int flags, mode_t mode) \
    { \
        struct change change = opening(AT_FDCWD, path, flags); \
        return opened(&change, real()->name(path, flags, mode)); \
    }

OPENS_FOR_WRAPPER(__open)
OPENS_FOR_WRAPPER(__open64)

HOOK int __open_2(const char *path, int flags)
{
    struct change change = opening(AT_FDCWD, path, flags);
    return opened(&change, real()->__open_2(path, flags));
}

HOOK int __openat_2(int folder, const char *path, int flags)
{
    struct change change = opening(folder, path, flags);
    return opened(&change, real()->__openat_2(folder, path, flags));
}

HOOK int creat(const char *path, mode_t mode)
{
    return open(path, O_WRONLY | O_CREAT | O_TRUNC, mode);
}

static int flags_of(const char *mode)
{
    int access = strchr(mode, '+') ? O_RDWR : *mode == 'r' ? O_RDONLY : O_WRONLY;
    int exclusive = strchr(mode, 'x') ? O_EXCL : 0;
    return *mode == 'r' ? access : access | exclusive | O_CREAT | (*mode == 'a' ? O_APPEND : O_TRUNC);
}

/* The letter c in a stream's mode turns its cancellation points off. Options may follow after a comma. */
static bool is_cancellable(const char *mode)
{
    return mode[strcspn(mode, "c,")] != 'c';
}

#define OPENS_STREAM(name, is_cancellation_point) \
    HOOK FILE *name(const char *path, const char *mode) \
    { \
        if (is_cancellation_point) \
            pthread_testcancel(); \
        struct change change = opening_without_cancel(AT_FDCWD, path, flags_of(mode)); \
        FILE *file = real()->name(path, mode); \
        opened(&change, file ? fileno(file) : -1); \
        return file; \
    }

OPENS_STREAM(fopen, is_cancellable(mode))
OPENS_STREAM(_IO_fopen, is_cancellable(mode))
OPENS_STREAM(setmntent, false)

/* Without a path the same file is opened anew. */
HOOK FILE *freopen(const char *path, const char *mode, FILE *before)
{
    struct change change = {0};
    if (is_cancellable(mode))
        pthread_testcancel();
    if (path) {
        change = opening_without_cancel(AT_FDCWD, path, flags_of(mode));
    } else if (may_change(flags_of(mode)) && (change = change_begin()).is_held) {
        keep_cut(fileno(before));
        writes_bypassed(fileno(before));
        defer_cancel(&change);
    }
    FILE *file = real()->freopen(path, mode, before);
    opened(&change, file ? fileno(file) : -1);
    return file;
}

/* Only afterwards is it known what they are called. */
HOOK int mkostemps(char *path, int ending, int flags)
{
    pthread_testcancel();
    struct change change = change_begin();
    defer_cancel(&change);
    int descriptor = real()->mkostemps(path, ending, flags);
    if (change.is_held && descriptor >= 0) {
        keep_name(&change, AT_FDCWD, path, NAME_MADE);
        keep_made(descriptor, "");
    }
    end_opening(&change);
    return descriptor;
}

HOOK int mkostemp(char *path, int flags)
{
    return mkostemps(path, 0, flags);
}

HOOK int mkstemps(char *path, int ending)
{
    return mkostemps(path, ending, 0);
}

HOOK int mkstemp(char *path)
{
    return mkostemps(path, 0, 0);
}

HOOK int truncate(const char *path, off_t length)
{
    struct change change = opening_without_cancel(AT_FDCWD, path, O_WRONLY | O_TRUNC);
    int result = real()->truncate(path, length);
    end_opening(&change);
    return result;
}

HOOK int ftruncate(int descriptor, off_t length)
{
    struct change change = change_begin();
    if (change.is_held)
        keep_cut(descriptor);
    struct logged_write logged;
    bool is_tracked = writes_begin(&logged, descriptor);
    int result = real()->ftruncate(descriptor, length);
    if (is_tracked)
        writes_end(&logged, length, result < 0 ? -1 : length < logged.size ? logged.size - length : 0);
    change_end(&change);
    return result;
}

/* The names with 64 are the same functions on this architecture. */
#define SAME(name, as) extern __typeof__(as) name __attribute__((visibility("default"), alias(#as)))
SAME(open64, open);
SAME(openat64, openat);
SAME(__open64_2, __open_2);
SAME(__openat64_2, __openat_2);
SAME(creat64, creat);
SAME(fopen64, fopen);
SAME(freopen64, freopen);
SAME(mkostemps64, mkostemps);
SAME(mkostemp64, mkostemp);
SAME(mkstemps64, mkstemps);
SAME(mkstemp64, mkstemp);
SAME(truncate64, truncate);
SAME(ftruncate64, ftruncate);
