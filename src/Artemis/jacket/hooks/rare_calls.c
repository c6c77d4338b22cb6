/* Seldom used functions and older names, which would change files past the other hooks. */
#define _GNU_SOURCE
#include "real.h"
#include <limits.h>
#include "keep.h"
#include "outside.h"
#include "syscalls.h"
#include "text.h"

#define ALSO(name, as) extern __typeof__(as)(name) __attribute__((visibility("default"), alias(#as), nothrow, leaf))

static char utmp_path[PATH_MAX]; /* empty: the system's */

static void report_unrecorded(const char *what)
{
    if (!jacket_is_on())
        return;
    keep_unseen();
    outside_program(what);
}

HOOK int old_mknod(int version, const char *path, mode_t mode, const dev_t *device) __asm__("__xmknod");
HOOK int old_mknodat(int version, int directory, const char *path, mode_t mode, const dev_t *device)
    __asm__("__xmknodat");

/* Programs that were built for glibc 2.32 or earlier call these two. */
int old_mknodat(int version, int directory, const char *path, mode_t mode, const dev_t *device)
{
    (void)version;
    return mknodat(directory, path, mode, *device);
}

int old_mknod(int version, const char *path, mode_t mode, const dev_t *device)
{
    return old_mknodat(version, AT_FDCWD, path, mode, device);
}

HOOK int open_by_handle_at(int mount, struct file_handle *handle, int flags)
{
    if (flags & (O_ACCMODE | O_TRUNC)) /* the file's path may be unknown */
        report_unrecorded("open_by_handle_at()");
    return real()->open_by_handle_at(mount, handle, flags);
}

/* The shell of a command substitution has no jacket. */
HOOK int wordexp(const char *words, wordexp_t *result, int flags)
{
    if (!(flags & WRDE_NOCMD) && (text_find(words, "$(") || text_find(words, "`")))
        report_unrecorded("wordexp()");
    return real()->wordexp(words, result, flags);
}

/* The system's own login records belong to each machine. */
static struct change begin_login_record(const char *path)
{
    struct change change = {0};
    if (!*path || text_equal(path, _PATH_WTMP) || text_ends(path, "/run/utmp"))
        return change;
    change = change_begin();
    if (change.is_held && !keep_opened(&change, AT_FDCWD, path, O_WRONLY))
        change_end(&change);
    if (change.is_held) /* the C library limits its wait for the file's lock with an alarm */
        RAW(SYS_rt_sigprocmask, SIG_UNBLOCK, &(uint64_t){~change.mask & 1ull << (SIGALRM - 1)}, 0, sizeof change.mask);
    return change;
}

HOOK void updwtmp(const char *path, const struct utmp *entry)
{
    struct change change = begin_login_record(path);
    real()->updwtmp(path, entry);
    change_end(&change);
}

HOOK int utmpname(const char *path)
{
    struct writer writer = write_to(utmp_path, sizeof utmp_path);
    write_text(&writer, path);
    return real()->utmpname(path);
}

HOOK struct utmp *pututline(const struct utmp *entry)
{
    struct change change = begin_login_record(utmp_path);
    struct utmp *result = real()->pututline(entry);
    change_end(&change);
    return result;
}

ALSO(updwtmpx, updwtmp);
ALSO(utmpxname, utmpname);
ALSO(pututxline, pututline);
