/*
 * The records are symbolic links in "connections". The modification time of "fed-SLOT" is the program's time until
 * which it may have written. FIFOs share a few slots, so that short-lived ones leave nothing behind.
 */
#define _GNU_SOURCE
#include "fifo_writes.h"
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <time.h>
#include "common.h"
#include "keeper.h"
#include "syscalls.h"
#include "text.h"

#define MARKER "connections/feeds"
#define SLOTS 64
#define LATE_NS 200000000 /* a checkpoint can come between the record and its write */
#define SECOND_NS 1000000000

static long make_record(const char *link)
{
    char directory[GROUP_PATH_BYTES];
    in_group_folder(directory, "connections");
    RAW(SYS_mkdir, directory, 0700);
    return RAW(SYS_symlink, "fifo", link);
}

static void name_slot(char *link, const char *prefix, uint64_t inode)
{
    struct writer writer = in_group_folder(link, prefix);
    write_number(&writer, inode % SLOTS, 10);
}

void fifo_writes_begin(void)
{
    char link[GROUP_PATH_BYTES];
    struct stat state;
    in_group_folder(link, MARKER);
    KEEPER->writes_fifos = RAW(SYS_lstat, link, &state) == 0;
}

void fifo_writes_expect(uint64_t inode, bool are_seen)
{
    char link[GROUP_PATH_BYTES];
    if (!are_seen) {
        name_slot(link, "connections/feeds-", inode);
        make_record(link);
    }
    if (!KEEPER->writes_fifos) {
        in_group_folder(link, MARKER);
        make_record(link);
        KEEPER->writes_fifos = 1;
    }
}

void fifo_writes_note(int descriptor, uint64_t inode)
{
    char link[GROUP_PATH_BYTES];
    struct statfs system = {0};
    if (RAW(SYS_fstatfs, descriptor, &system) < 0 || system.f_type == PIPEFS_MAGIC)
        return;
    int64_t until = (int64_t)clock_ns(CLOCK_MONOTONIC) + LATE_NS;
    struct kernel_timespec times[2] = {{0, UTIME_OMIT}, {until / SECOND_NS, until % SECOND_NS}};
    name_slot(link, "connections/fed-", inode);
    if (RAW(SYS_utimensat, AT_FDCWD, link, times, AT_SYMLINK_NOFOLLOW) == -ENOENT) {
        make_record(link);
        RAW(SYS_utimensat, AT_FDCWD, link, times, AT_SYMLINK_NOFOLLOW);
    }
}
