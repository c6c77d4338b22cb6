/*
 * Copies what a file holds. Who closes a file loses all locks that his process has on it, by fcntl, whichever
 * descriptor they were taken with: so a helper copies, whose descriptors are its own.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/fs.h>
#include <sched.h>
#include <sys/stat.h>
#include <unistd.h>
#include "helper.h"
#include "keeper.h"
#include "syscalls.h"

/* Holes stay holes. */
static bool copy_octets_of(long from, long to)
{
    struct stat file;
    int64_t at = 0;
    while ((at = RAW(SYS_lseek, from, at, SEEK_DATA)) >= 0) {
        int64_t end = RAW(SYS_lseek, from, at, SEEK_HOLE);
        RAW(SYS_lseek, to, at, SEEK_SET);
        while (at < end)
            if (RAW(SYS_sendfile, to, from, &at, end - at) <= 0)
                return false;
    }
    return at == -ENXIO && RAW(SYS_fstat, from, &file) == 0 && RAW(SYS_ftruncate, to, file.st_size) == 0;
}

static void copy(uint64_t unused)
{
    (void)unused;
    RAW(SYS_close_range, 0, 1, 0); /* in its own copy of the table, which may be full */
    long from = RAW(SYS_openat, AT_FDCWD, KEEPER->path, O_RDONLY | O_CLOEXEC, 0);
    long to = RAW(SYS_openat, AT_FDCWD, KEEPER->kept, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    KEEPER->has_copied = from >= 0 && to >= 0 && (RAW(SYS_ioctl, to, FICLONE, from) == 0 || copy_octets_of(from, to)) &&
                         RAW(SYS_fdatasync, to) == 0;
}

/* The copier is a thread: no process of the program sees a child that it has not made. */
bool copy_apart(void)
{
    KEEPER->has_copied = 0;
    KEEPER->is_copying = 1;
    long helper = helper_start(CLONE_VM | CLONE_SIGHAND | CLONE_THREAD | CLONE_CHILD_CLEARTID,
                               KEEPER->stack + sizeof KEEPER->stack, copy, 0, &KEEPER->is_copying);
    while (helper > 0 && KEEPER->is_copying) /* the kernel wakes as for memory that several processes share */
        RAW(SYS_futex, &KEEPER->is_copying, 0 /* FUTEX_WAIT */, 1, 0, 0, 0);
    if (!KEEPER->has_copied)
        RAW(SYS_unlink, KEEPER->kept);
    return KEEPER->has_copied;
}
