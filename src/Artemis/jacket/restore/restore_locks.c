#define _GNU_SOURCE
#include "restore_locks.h"
#include <fcntl.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include "arena.h"
#include "descriptors.h"
#include "end_restart.h"
#include "locked_files.h"
#include "plan.h"
#include "syscalls.h"

static bool take_flock(long fd, const struct saved_lock *lock)
{
    RAW(SYS_flock, fd, LOCK_UN); /* process 1 may have taken it for this process, and would remain its owner */
    return RAW(SYS_flock, fd, (lock->exclusive ? LOCK_EX : LOCK_SH) | LOCK_NB) == 0;
}

static bool take_range(const struct saved_lock *lock)
{
    struct flock range = {.l_type = lock->exclusive ? F_WRLCK : F_RDLCK, .l_whence = SEEK_SET,
                          .l_start = (long)lock->start, .l_len = (long)lock->length};
    return RAW(SYS_fcntl, lock->fd, lock->kind == LOCK_POSIX ? F_SETLK : F_OFD_SETLK, &range) == 0;
}

/* Maps the region again from a locked file. Another process of the group may still have the original descriptor. */
static void lock_mapping(const struct saved_lock *lock)
{
    const struct region *region = PLAN_AT(SECTION_REGIONS, struct region) + lock->region - 1;
    const char *path = plan_string(region->path);
    struct stat file = {0};
    long fd = RAW(SYS_openat, AT_FDCWD, path, (region->kind & REGION_MAY_WRITE ? O_RDWR : O_RDONLY) | O_CLOEXEC, 0);
    if (RAW(SYS_fstat, fd, &file) < 0)
        end_restart_file(path, " cannot be opened, but the program has it locked", fd);
    if (!take_flock(fd, lock) && listed_lock(file.st_ino, 0) != MAPPED_EXCLUSIVE)
        end_restart_file(path, " was locked by the program, and is locked by another process now", 0);
    long at = RAW(SYS_mmap, region->start, region->end - region->start, region->protection, MAP_SHARED | MAP_FIXED, fd,
                  region->file_offset);
    if (at < 0)
        end_restart_file(path, " cannot be mapped again", at);
    locked_file_note((int)fd, false);
    RAW(SYS_close, fd);
}

void restore_locks(void)
{
    const struct saved_lock *first = PLAN_AT(SECTION_LOCKS, struct saved_lock);
    const struct saved_lock *end = first + PLAN_COUNT(SECTION_LOCKS, struct saved_lock);
    for (const struct saved_lock *lock = first; lock < end; lock++)
        if (lock->region) /* first: closing a file releases the POSIX locks on it */
            lock_mapping(lock);
    for (const struct saved_lock *lock = first; lock < end && !lock->region; lock++) {
        if (!(lock->kind == LOCK_WHOLE_FILE ? take_flock(lock->fd, lock) : take_range(lock)))
            end_restart("a file lock that the program held is held by another process now, descriptor",
                        (uint64_t)lock->fd);
        if (lock->kind != LOCK_POSIX)
            locked_file_note(lock->fd, lock->kind == LOCK_OPEN_FILE);
    }
}
