#define _GNU_SOURCE
#include "removed_folders.h"
#include <fcntl.h>
#include <sys/stat.h>
#include "arena.h"
#include "common.h"
#include "names.h"
#include "syscalls.h"
#include "text.h"

#define PATH_BYTES 4096
#define LEVELS_ELSEWHERE 32 /* so that ".." finds nothing, and no file goes to the wrong place */

static bool is_removed(long folder, char *link)
{
    char path[48];
    struct stat file = {0};
    numbered_path(path, sizeof path, "/proc/self/fd/", (uint64_t)folder, "");
    zero_octets(link, PATH_BYTES);
    RAW(SYS_readlink, path, link, PATH_BYTES - 1);
    return text_ends(link, " (deleted)") && RAW(SYS_fstat, folder, &file) == 0 &&
           !leads_to(link, file.st_dev, file.st_ino);
}

uint32_t removed_levels(long folder, uint32_t *ancestor)
{
    char link[PATH_BYTES];
    uint32_t levels = 0;
    long at = RAW(SYS_fcntl, folder, F_DUPFD_CLOEXEC, 0);
    for (; levels < PATH_BYTES / 2 && is_removed(at, link); levels++) {
        long parent = RAW(SYS_openat, at, "..", O_PATH | O_CLOEXEC, 0);
        RAW(SYS_close, at);
        at = parent;
    }
    RAW(SYS_close, at);
    if (levels)
        *ancestor = string_add(link);
    return levels;
}

static long open_below(const char *ancestor, uint32_t levels, uint32_t flags)
{
    char path[PATH_BYTES];
    struct writer writer = write_to(path, sizeof path);
    write_text(&writer, ancestor);
    write_text(&writer, "/.ccr-removed-");
    write_number(&writer, (uint64_t)RAW(SYS_getpid), 10);
    uint32_t made = 0;
    long fd = RAW(SYS_mkdir, path, S_IRWXU);
    while (fd == 0 && ++made < levels) {
        write_text(&writer, "/d");
        fd = RAW(SYS_mkdir, path, S_IRWXU);
    }
    if (fd == 0)
        fd = RAW(SYS_openat, AT_FDCWD, path, flags, 0);
    else if (made)
        *(writer.at -= 2) = 0;
    for (; made; made--, *(writer.at -= 2) = 0)
        RAW(SYS_rmdir, path);
    return fd;
}

/* The ancestor may be missing here, or belong to another user. */
long open_removed(const char *ancestor, uint32_t levels, uint32_t flags)
{
    char common[GROUP_PATH_BYTES];
    in_group_folder(common, COMMON_FOLDER);
    long fd = *ancestor ? open_below(ancestor, levels, flags) : -ENOENT;
    return fd < 0 ? open_below(common, LEVELS_ELSEWHERE, flags) : fd;
}
