/* Each is a symbolic link in the folder that the group's jackets share. */
#define _GNU_SOURCE
#include "watched.h"
#include <fcntl.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include "common.h"
#include "names.h"
#include "spare.h"
#include "syscalls.h"

#define NAME_BYTES 4096

static void note_name(char *to, uint64_t device, uint64_t inode)
{
    common_name(to, device, inode);
    struct writer writer = write_to(to + text_length(to), GROUP_PATH_BYTES - text_length(to));
    write_text(&writer, "-watched");
}

void watched_note(const char *path, uint32_t mask)
{
    char note[GROUP_PATH_BYTES], name[NAME_BYTES];
    struct stat file;
    long fd = RAW_SPARE(SYS_openat, AT_FDCWD, path, O_PATH | O_CLOEXEC | (mask & IN_DONT_FOLLOW ? O_NOFOLLOW : 0));
    numbered_path(note, sizeof note, "/proc/self/fd/", (uint64_t)fd, "");
    long length = RAW(SYS_readlink, note, name, sizeof name - 1);
    if (length > 0 && RAW(SYS_fstat, fd, &file) == 0) {
        name[length] = 0;
        note_name(note, file.st_dev, file.st_ino);
        RAW(SYS_unlink, note);
        RAW(SYS_symlink, name, note);
    }
    RAW(SYS_close, fd);
}

uint32_t watched_name(uint64_t device, uint64_t inode)
{
    char note[GROUP_PATH_BYTES], name[NAME_BYTES + 256];
    note_name(note, device, inode);
    long length = RAW(SYS_readlink, note, name, NAME_BYTES - 1);
    if (length <= 0)
        return 0;
    name[length] = 0;
    bool is_found = leads_to(name, device, inode) ||
                    (find_other_name(name, inode, ~0ull) && leads_to(name, device, inode));
    return is_found ? string_add(name) : 0;
}
