/*
 * The kernel gives an ordinary user no path for an inode. Most files move only a short way. So the search begins in the
 * former directory, and widens by one level at a time, up to the root of the file system.
 */
#define _GNU_SOURCE
#include "moved.h"
#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include "names.h"
#include "syscalls.h"
#include "text.h"

#define ENTRIES_MAX 500000
#define DEPTH_MAX 48

struct search {
    uint64_t device;
    uint64_t inode;
    uint64_t searched; /* the directory of the previous level */
    long entries_left;
    char path[MOVED_PATH_BYTES];
};

/* The last move that was found. The other files of a moved directory have gone the same way. */
static char last_from[MOVED_PATH_BYTES];
static char last_to[MOVED_PATH_BYTES];

static bool search_directory(struct search *search, size_t length, unsigned depth);

// NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX limits it
static bool search_entry(struct search *search, size_t length, const struct dirent64 *entry, unsigned depth)
{
    struct stat file = {0};
    size_t end = length + 1 + text_length(entry->d_name);
    bool may_be_directory = entry->d_type == DT_DIR || entry->d_type == DT_UNKNOWN;
    if ((!may_be_directory && entry->d_ino != search->inode) || end >= MOVED_PATH_BYTES ||
        text_equal(entry->d_name, ".") || text_equal(entry->d_name, ".."))
        return false;
    search->path[length] = '/';
    copy_octets(search->path + length + 1, entry->d_name, end - length);
    if (RAW(SYS_newfstatat, AT_FDCWD, search->path, &file, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT) < 0 ||
        file.st_dev != search->device)
        return false;
    return file.st_ino == search->inode || (S_ISDIR(file.st_mode) && file.st_ino != search->searched &&
                                            depth < DEPTH_MAX && search_directory(search, end, depth + 1));
}

// NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX limits it
static bool search_directory(struct search *search, size_t length, unsigned depth)
{
    uint8_t listing[1024] __attribute__((aligned(8))) = {0};
    search->path[length] = 0;
    long directory = RAW(SYS_openat, AT_FDCWD, length ? search->path : "/", O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);
    bool is_found = false;
    long got = 0;
    while (!is_found && search->entries_left > 0 && (got = RAW(SYS_getdents64, directory, listing, sizeof listing)) > 0)
        for (long at = 0; !is_found && at < got; search->entries_left--) {
            const struct dirent64 *entry = (const struct dirent64 *)(listing + at);
            at += entry->d_reclen;
            is_found = search_entry(search, length, entry, depth);
        }
    RAW(SYS_close, directory);
    return is_found;
}

static bool search_around(struct search *search, const char *former)
{
    for (size_t length = text_length(former); length-- > 0;) {
        struct stat directory = {0};
        if (former[length] != '/')
            continue;
        copy_octets(search->path, former, length + 1);
        search->path[length + 1] = 0;
        if (RAW(SYS_stat, search->path, &directory) < 0)
            continue;
        if (directory.st_dev != search->device)
            return false;
        if (search_directory(search, length, 0))
            return true;
        search->searched = directory.st_ino;
    }
    return false;
}

static bool follow_last_move(struct search *search, const char *former)
{
    struct writer writer = write_to(search->path, sizeof search->path);
    if (!last_from[0] || !text_starts(former, last_from))
        return false;
    write_text(&writer, last_to);
    write_text(&writer, former + text_length(last_from));
    return leads_to(search->path, search->device, search->inode);
}

/* Keeps the two paths without their common end. */
static void remember_move(const char *from, const char *to)
{
    size_t from_length = text_length(from);
    size_t to_length = text_length(to);
    while (from_length > 1 && to_length > 1 && from[from_length - 1] == to[to_length - 1]) {
        from_length--;
        to_length--;
    }
    copy_octets(last_from, from, from_length);
    copy_octets(last_to, to, to_length);
    last_from[from_length] = last_to[to_length] = 0;
}

bool moved_find(char *path, uint64_t device, uint64_t inode)
{
    struct search search;
    zero_octets(&search, sizeof search);
    search.device = device;
    search.inode = inode;
    search.entries_left = ENTRIES_MAX;
    if (!follow_last_move(&search, path) && !search_around(&search, path))
        return false;
    remember_move(path, search.path);
    copy_octets(path, search.path, text_length(search.path) + 1);
    return true;
}
