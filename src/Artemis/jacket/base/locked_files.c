#define _GNU_SOURCE
#include "locked_files.h"
#include <sys/stat.h>
#include "arena.h"
#include "syscalls.h"
#include "text.h"

#define FILES_MOST 256

static struct locked_file files[FILES_MOST];
static uint32_t noted;

struct locked_file *locked_file_of(uint64_t device, uint64_t inode)
{
    for (uint32_t i = 0; i < noted && i < FILES_MOST; i++)
        if (files[i].inode == inode && files[i].device == device && files[i].pid == ARENA_OWNER)
            return &files[i];
    return 0;
}

/* The oldest entry is reused, unless a mapping is known to hold its lock. */
static struct locked_file *free_entry(void)
{
    for (unsigned tries = 0;; tries++) {
        struct locked_file *entry = &files[__atomic_fetch_add(&noted, 1, __ATOMIC_SEQ_CST) % FILES_MOST];
        if (entry->state <= MAPPED_NONE || tries == FILES_MOST)
            return entry;
    }
}

void locked_file_note(int fd, bool is_range)
{
    struct stat file = {0};
    if (RAW(SYS_fstat, fd, &file) < 0)
        return;
    struct locked_file *known = locked_file_of(file.st_dev, file.st_ino), *entry = known ? known : free_entry();
    *entry = (struct locked_file){.device = file.st_dev, .inode = file.st_ino, .pid = ARENA_OWNER, .fd = fd,
                                  .has_ranges = is_range || (known && known->has_ranges)};
}

static const char *after(const char *at, char separator)
{
    while (*at && *at++ != separator)
        continue;
    skip_spaces(&at);
    return at;
}

/* "1: FLOCK  ADVISORY  WRITE 1234 fe:00:5678 0 EOF". On some file systems the device is not the one of stat. */
enum mapped_lock listed_lock(uint64_t inode, uint32_t pid)
{
    enum mapped_lock found = MAPPED_NONE;
    if (read_whole("/proc/locks") < 0)
        return MAPPED_UNKNOWN;
    for (const char *line = TABLE_AT(SCRATCH_TEXT, char); *line; line = after(line, '\n')) {
        const char *kind = after(line, ' '), *mode = after(after(kind, ' '), ' '), *owner = after(mode, ' ');
        const char *file = after(after(owner, ':'), ':');
        if (read_number(&file, 10) != inode)
            continue;
        if (text_starts(kind, "OFDLCK"))
            found = MAPPED_RANGE;
        if (text_starts(kind, "FLOCK") && (!pid || read_number(&owner, 10) == pid))
            return text_starts(mode, "WRITE") ? MAPPED_EXCLUSIVE : MAPPED_SHARED;
    }
    return found;
}
