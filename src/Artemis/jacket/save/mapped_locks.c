/* Locks that only a mapping holds. The JVM guards its performance counters that way: flock, mmap, close. */
#define _GNU_SOURCE
#include <sys/stat.h>
#include "arena.h"
#include "descriptors.h"
#include "locked_files.h"
#include "syscalls.h"

static bool is_open_as(int fd, const struct locked_file *locked)
{
    struct stat file = {0};
    return RAW(SYS_fstat, fd, &file) == 0 && file.st_dev == locked->device && file.st_ino == locked->inode;
}

static bool is_saved(const struct locked_file *locked)
{
    const struct saved_lock *locks = TABLE_AT(SECTION_LOCKS, struct saved_lock);
    const struct region *regions = TABLE_AT(SECTION_REGIONS, struct region);
    for (uint64_t i = 0; i < TABLE_COUNT_OF(SECTION_LOCKS, struct saved_lock); i++)
        if (locks[i].region ? regions[locks[i].region - 1].inode == locked->inode
                            : locks[i].kind != LOCK_POSIX && is_open_as(locks[i].fd, locked))
            return true;
    return false;
}

static bool region_lock_save(const struct region *region, uint32_t number, struct locked_file *locked)
{
    if (locked->state == MAPPED_UNKNOWN || locked->state == MAPPED_RANGE || locked->mapped_at != region->start)
        locked->state = listed_lock(locked->inode, ARENA_OWNER);
    locked->mapped_at = region->start;
    if (locked->state == MAPPED_RANGE && (!locked->has_ranges || is_open_as(locked->fd, locked)))
        locked->state = MAPPED_NONE; /* it is another process's */
    if (locked->state == MAPPED_NONE)
        return true;
    if (locked->state == MAPPED_UNKNOWN)
        return fail(FAILURE_SYSTEM, "/proc/locks cannot be read.");
    if (locked->state == MAPPED_RANGE || !(region->kind & REGION_SHARED))
        return fail_with(FAILURE_UNSUPPORTED, "The program holds a lock on ", string_at(region->path),
                         " only through a mapping. Only a flock on a shared mapping can be saved: keep the file open.");
    struct saved_lock *lock = table_add(SECTION_LOCKS, sizeof *lock);
    if (lock)
        *lock = (struct saved_lock){.fd = -1, .kind = LOCK_WHOLE_FILE, .region = number,
                                    .exclusive = locked->state == MAPPED_EXCLUSIVE};
    return lock != 0;
}

bool mapped_locks_save(void)
{
    const struct region *region = TABLE_AT(SECTION_REGIONS, struct region);
    for (uint32_t i = 0; i < TABLE_COUNT_OF(SECTION_REGIONS, struct region); i++, region++) {
        struct locked_file *locked =
            region->kind & REGION_ANONYMOUS ? 0 : locked_file_of(region->device, region->inode);
        if (locked && locked->state != MAPPED_NONE && !is_saved(locked) && !region_lock_save(region, i + 1, locked))
            return false;
    }
    return true;
}
