#define _GNU_SOURCE
#include "note.h"
#include <fcntl.h>
#include <sys/stat.h>
#include "arena.h"
#include "common.h"
#include "keeper.h"
#include "spare.h"
#include "supervision.h"
#include "syscalls.h"

#define CLOCK_FOR_NOTES 1 /* CLOCK_MONOTONIC: a restart sets it back to what it was at the checkpoint */

long find(int folder, const char *path, int flags, struct found *found)
{
    struct statx file;
    long error = RAW(SYS_statx, folder, path, flags, STATX_BASIC_STATS | STATX_BTIME, &file);
    if (error < 0)
        return error;
    uint64_t born_ns = (uint64_t)file.stx_btime.tv_sec * 1000000000 + file.stx_btime.tv_nsec;
    *found = (struct found){
        .inode = file.stx_ino, .device = (uint64_t)file.stx_dev_major << 32 | file.stx_dev_minor,
        .born_ns = file.stx_mask & STATX_BTIME ? born_ns : 0, .size = file.stx_size, .mode = file.stx_mode,
        .links = file.stx_nlink, .user = file.stx_uid, .group = file.stx_gid,
        .times = {{file.stx_atime.tv_sec, file.stx_atime.tv_nsec}, {file.stx_mtime.tv_sec, file.stx_mtime.tv_nsec}}};
    return 0;
}

bool kernel_makes_it(const char *path)
{
    return text_starts(path, "/proc/") || text_starts(path, "/sys/");
}

struct writer in_folder(char *to)
{
    struct writer writer = in_group_folder(to, "before/");
    writer.end = to + PATH_BYTES - 1;
    return writer;
}

bool record_loss(void)
{
    char path[GROUP_PATH_BYTES];
    in_group_folder(path, "before/lost");
    uint64_t now = clock_ns(CLOCK_FOR_NOTES);
    struct kernel_timespec times[2] = {{0, UTIME_OMIT}, {(int64_t)(now / 1000000000), (int64_t)(now % 1000000000)}};
    return RAW(SYS_utimensat, AT_FDCWD, path, times, 0) == 0;
}

void lose(void)
{
    if (!record_loss())
        supervisor_report_loss();
}

void begin_note(void)
{
    uint64_t now = clock_ns(CLOCK_FOR_NOTES);
    KEEPER->noted_ns = now > KEEPER->noted_ns ? now : KEEPER->noted_ns + 1;
    struct writer writer = in_folder(KEEPER->kept);
    write_number(&writer, KEEPER->noted_ns, 10);
    write_text(&writer, "-kept");
}

bool note(const char *what, const struct found *of, uint64_t value)
{
    struct writer writer = in_folder(KEEPER->note);
    write_number(&writer, KEEPER->noted_ns, 10);
    write_text(&writer, what);
    write_number(&writer, of ? of->inode : 0, 10);
    write_text(&writer, "-");
    write_number(&writer, of ? of->born_ns : 0, 10);
    write_text(&writer, "-");
    write_number(&writer, value, 10);
    bool is_written = RAW(SYS_symlink, KEEPER->path, KEEPER->note) == 0;
    if (!is_written)
        lose();
    return is_written;
}

void note_of(struct change *change, const char *what, const struct found *of, uint64_t value)
{
    if (!note(what, of, value))
        return;
    const char *name = KEEPER->note + text_length(KEEPER->note);
    while (name[-1] != '/')
        name--;
    copy_octets(change->notes[change->noted++], name, text_length(name) + 1);
}

uint64_t find_path(int folder, const char *path)
{
    char link[48];
    long fd = RAW_SPARE(SYS_openat, folder, path, O_PATH | O_CLOEXEC, 0);
    if (fd < 0)
        return 0;
    numbered_path(link, sizeof link, "/proc/thread-self/fd/", (uint64_t)fd, "");
    long length = RAW(SYS_readlink, link, KEEPER->path, PATH_BYTES - 1);
    RAW(SYS_close, fd); /* such a descriptor takes no locks away */
    KEEPER->path[length > 0 ? length : 0] = 0;
    return length > 0 ? (uint64_t)length : 0;
}

bool split(const char *path)
{
    uint64_t end = text_length(path);
    while (end > 1 && path[end - 1] == '/')
        end--;
    uint64_t start = end;
    while (start > 0 && path[start - 1] != '/')
        start--;
    if (end == start || end - start >= sizeof KEEPER->name || start >= PATH_BYTES)
        return false;
    copy_octets(KEEPER->name, path + start, end - start);
    KEEPER->name[end - start] = 0;
    copy_octets(KEEPER->above, start ? path : ".", start ? start : 1);
    KEEPER->above[start ? start : 1] = 0;
    return !text_equal(KEEPER->name, ".") && !text_equal(KEEPER->name, "..");
}

bool find_name(int folder)
{
    uint64_t length = find_path(folder, KEEPER->above);
    if (!length || length + text_length(KEEPER->name) + 2 > PATH_BYTES)
        return false;
    struct writer writer = {KEEPER->path + length, KEEPER->path + PATH_BYTES - 1};
    write_text(&writer, length > 1 ? "/" : "");
    write_text(&writer, KEEPER->name);
    return true;
}
