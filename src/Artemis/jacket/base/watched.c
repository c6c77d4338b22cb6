/* Each is a symbolic link in the folder that the group's jackets share. */
#define _GNU_SOURCE
#include "watched.h"
#include <fcntl.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include "common.h"
#include "moved.h"
#include "names.h"
#include "spare.h"
#include "syscalls.h"

#define HANDLE_TO_IDENTIFY 0x200 /* AT_HANDLE_FID, since Linux 6.5 */
#define HASH_START 0xcbf29ce484222325ull

static void note_name(char *to, uint64_t device, uint64_t inode, const char *kind)
{
    common_name(to, device, inode);
    struct writer writer = write_to(to + text_length(to), GROUP_PATH_BYTES - text_length(to));
    write_text(&writer, kind);
}

static void write_note(uint64_t device, uint64_t inode, const char *kind, const char *text)
{
    char note[GROUP_PATH_BYTES];
    note_name(note, device, inode, kind);
    RAW(SYS_unlink, note);
    RAW(SYS_symlink, text, note);
}

static uint64_t hash_with(uint64_t hash, char digit)
{
    return (hash ^ (uint8_t)digit) * 0x100000001b3ull;
}

static void note_handle(long fd, const struct stat *file)
{
    struct {
        struct file_handle head;
        uint8_t room[MAX_HANDLE_SZ];
    } handle = {.head.handle_bytes = MAX_HANDLE_SZ};
    int mount;
    if (RAW(SYS_name_to_handle_at, fd, "", &handle, &mount, AT_EMPTY_PATH | HANDLE_TO_IDENTIFY) < 0 &&
        RAW(SYS_name_to_handle_at, fd, "", &handle, &mount, AT_EMPTY_PATH) < 0)
        return;
    uint64_t hash = HASH_START;
    for (unsigned i = 0; i < 2 * handle.head.handle_bytes; i++)
        hash = hash_with(hash, "0123456789abcdef"[handle.room[i / 2] >> (i % 2 ? 0 : 4) & 15]);
    char numbers[48];
    struct writer writer = write_to(numbers, sizeof numbers);
    write_number(&writer, file->st_dev, 10);
    write_text(&writer, " ");
    write_number(&writer, file->st_ino, 10);
    write_note(0, hash, "-handle", numbers);
}

void watched_note(const char *path, uint32_t mask)
{
    char note[GROUP_PATH_BYTES], name[MOVED_PATH_BYTES];
    struct stat file;
    long fd = RAW_SPARE(SYS_openat, AT_FDCWD, path, O_PATH | O_CLOEXEC | (mask & IN_DONT_FOLLOW ? O_NOFOLLOW : 0));
    numbered_path(note, sizeof note, "/proc/self/fd/", (uint64_t)fd, "");
    long length = RAW(SYS_readlink, note, name, sizeof name - 1);
    if (length > 0 && RAW(SYS_fstat, fd, &file) == 0) {
        name[length] = 0;
        write_note(file.st_dev, file.st_ino, "-watched", name);
        note_handle(fd, &file);
    }
    RAW(SYS_close, fd);
}

void watched_identify(const char *handle, uint64_t *device, uint64_t *inode)
{
    char note[GROUP_PATH_BYTES], numbers[48] = "";
    note_name(note, *device, *inode, "-watched");
    if (RAW(SYS_readlink, note, numbers, 1) > 0)
        return;
    uint64_t hash = HASH_START;
    for (; *handle && *handle != '\n' && *handle != ' '; handle++)
        hash = hash_with(hash, *handle);
    note_name(note, 0, hash, "-handle");
    if (RAW(SYS_readlink, note, numbers, sizeof numbers - 1) <= 0)
        return;
    const char *at = numbers;
    *device = read_number(&at, 10);
    skip_spaces(&at);
    *inode = read_number(&at, 10);
}

uint32_t watched_name(uint64_t device, uint64_t inode, bool *is_there)
{
    char note[GROUP_PATH_BYTES], name[MOVED_PATH_BYTES];
    note_name(note, device, inode, "-watched");
    long length = RAW(SYS_readlink, note, name, sizeof name - 1);
    *is_there = false;
    if (length <= 0)
        return 0;
    name[length] = 0;
    *is_there = leads_to(name, device, inode);
    if (!*is_there && moved_find(name, device, inode)) {
        *is_there = true;
        write_note(device, inode, "-watched", name);
    }
    return string_add(name);
}
