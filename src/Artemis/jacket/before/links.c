#define _GNU_SOURCE
#include "links.h"
#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include "common.h"
#include "keeper.h"
#include "names.h"
#include "note.h"
#include "syscalls.h"

static uint64_t count_kept(const struct stat *file)
{
    char path[GROUP_PATH_BYTES];
    uint8_t *listing = table(SCRATCH_TASKS)->data;
    uint64_t count = 0;
    in_group_folder(path, "before");
    long directory = RAW(SYS_openat, AT_FDCWD, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0), got;
    while ((got = RAW(SYS_getdents64, directory, listing, 1 << 20)) > 0)
        for (long at = 0; at < got;) {
            const struct dirent64 *entry = (const struct dirent64 *)(listing + at);
            struct stat kept = {0};
            at += entry->d_reclen;
            if (entry->d_ino == file->st_ino)
                RAW(SYS_newfstatat, directory, entry->d_name, &kept, AT_SYMLINK_NOFOLLOW);
            count += kept.st_ino == file->st_ino && kept.st_dev == file->st_dev;
        }
    RAW(SYS_close, directory);
    return count;
}

bool links_has_own(int fd)
{
    struct stat file = {0};
    RAW(SYS_fstat, fd, &file);
    for (;;) { /* the server may remove old records meanwhile */
        uint64_t links = file.st_nlink, kept = count_kept(&file);
        RAW(SYS_fstat, fd, &file);
        if (file.st_nlink >= links)
            return file.st_nlink > kept;
    }
}

void links_note(int directory, const char *path)
{
    keeper_lock();
    if (split(path) && find_name(directory)) {
        struct writer writer = write_to(KEEPER->links[KEEPER->link_count++ % LINKS_MOST], sizeof *KEEPER->links);
        write_text(&writer, KEEPER->path);
    }
    keeper_unlock();
}

bool links_find(char *path, uint64_t device, uint64_t inode)
{
    for (uint32_t i = 0; i < LINKS_MOST && i < KEEPER->link_count; i++)
        if (leads_to(KEEPER->links[i], device, inode)) {
            copy_octets(path, KEEPER->links[i], text_length(KEEPER->links[i]) + 1);
            return true;
        }
    return false;
}
