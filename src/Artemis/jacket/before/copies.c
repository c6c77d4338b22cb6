/*
 * Many programs open a database for writing, and then only read it. So the last copy of a large file gets a second
 * name, "copy-DEVICE-INODE-CHANGED". The server removes that name once no undo record uses the copy.
 */
#define _GNU_SOURCE
#include "copies.h"
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <time.h>
#include "keeper.h"
#include "note.h"
#include "syscalls.h"
#include "text.h"

#define LARGE_BYTES (1L << 20U)
#define TICK_NS 20000000ULL /* two changes within so long may get the same time */

/* Returns 0 unless any later change of the file gives it another time. */
static uint64_t settled_time(struct stat *file)
{
    struct statfs system = {0};
    if (RAW(SYS_stat, KEEPER->path, file) < 0 || file->st_size <= LARGE_BYTES || !file->st_ctim.tv_nsec ||
        RAW(SYS_statfs, KEEPER->path, &system) < 0)
        return 0;
    uint64_t changed_ns = (uint64_t)file->st_ctim.tv_sec * 1000000000ULL + (uint64_t)file->st_ctim.tv_nsec;
    bool dates_all_writes = system.f_type == EXT4_SUPER_MAGIC || system.f_type == OVERLAYFS_SUPER_MAGIC;
    return dates_all_writes && changed_ns + TICK_NS < clock_ns(CLOCK_REALTIME) ? changed_ns : 0;
}

bool copies_keep(void)
{
    struct stat file = {0};
    uint64_t changed_ns = settled_time(&file);
    if (!changed_ns)
        return copy_apart();
    struct writer writer = in_folder(KEEPER->note);
    write_text(&writer, "copy-");
    write_number(&writer, file.st_dev, 10);
    write_text(&writer, "-");
    write_number(&writer, file.st_ino, 10);
    write_text(&writer, "-");
    write_number(&writer, changed_ns, 10);
    if (RAW(SYS_link, KEEPER->note, KEEPER->kept) == 0)
        return true;
    if (!copy_apart())
        return false;
    RAW(SYS_link, KEEPER->kept, KEEPER->note);
    return true;
}
