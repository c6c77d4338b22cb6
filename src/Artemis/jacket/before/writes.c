/*
 * Hooks miss many writes: those of stdio, of inline system calls, and of other programs. So the log must prove that it
 * is complete. After each recorded write, the file's modification time is set 1 ns ahead, to a value that the clock
 * does not give. Any other change then leaves other times than the recorded ones, even within one tick of the clock.
 */
#define _GNU_SOURCE
#include "writes.h"
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include "change.h"
#include "keeper.h"
#include "presence.h"
#include "syscalls.h"

#define SECOND_NS 1000000000LL

static int64_t ns_of(struct timespec time)
{
    return time.tv_sec * SECOND_NS + time.tv_nsec;
}

struct tracked_file *writes_file(uint64_t device, uint64_t inode)
{
    for (uint32_t i = 0; i < WRITE_LOG->file_count && i < TRACKED_FILES_MAX; i++)
        if (WRITE_LOG->files[i].inode == inode && WRITE_LOG->files[i].device == device)
            return &WRITE_LOG->files[i];
    return 0;
}

bool writes_is_held(uint64_t device, uint64_t inode)
{
    for (uint32_t i = 0; i < WRITE_LOG->held_count && i < HELD_FILES_MAX; i++)
        if (WRITE_LOG->held[i].inode == inode && WRITE_LOG->held[i].device == device)
            return true;
    return false;
}

void writes_add(struct tracked_file *file, uint64_t start, uint64_t end)
{
    struct write_log *log = WRITE_LOG;
    struct written_range range = {(uint64_t)(file - log->files), start, end};
    struct written_range *last = log->range_count ? &log->ranges[log->range_count - 1] : 0;
    if (last && last->file == range.file && last->end == start)
        last->end = end;
    else if (log->range_count < WRITTEN_RANGES_MAX)
        log->ranges[log->range_count++] = range;
    else
        file->is_incomplete = 1;
}

static struct tracked_file *file_of(int descriptor, struct stat *state)
{
    return jacket_is_on() && WRITE_LOG->file_count && RAW(SYS_fstat, descriptor, state) == 0
               ? writes_file(state->st_dev, state->st_ino)
               : 0;
}

void writes_note_mapping(int descriptor)
{
    struct stat state = {0};
    const struct tracked_file *mapped = descriptor < 0 ? 0 : file_of(descriptor, &state);
    for (uint32_t i = 0; jacket_is_on() && i < WRITE_LOG->file_count && i < TRACKED_FILES_MAX; i++)
        if (descriptor < 0 || mapped == &WRITE_LOG->files[i])
            WRITE_LOG->files[i].mappings_reported = UINT32_MAX / 2;
}

/* Null if the write is not to be recorded. */
static struct tracked_file *begin(int descriptor)
{
    struct stat state = {0};
    keeper_lock();
    struct tracked_file *file = file_of(descriptor, &state);
    if (file && file->writes_left) {
        bool is_as_recorded = ns_of(state.st_mtim) == file->modified_ns && ns_of(state.st_ctim) == file->changed_ns;
        file->is_incomplete |= !file->writers && !is_as_recorded;
        file->writers++;
        file->writes_left--;
    } else {
        file = 0;
    }
    keeper_unlock();
    return file;
}

static void add_process(struct tracked_file *file)
{
    uint32_t pid = (uint32_t)RAW(SYS_getpid);
    for (uint32_t i = 0; i < file->process_count; i++)
        if (file->processes[i] == pid)
            return;
    if (file->process_count < WRITING_PROCESSES_MAX)
        file->processes[file->process_count++] = pid;
    else
        file->is_incomplete = 1;
}

/* False if the user does not own the file, or its file system keeps no nanoseconds. */
static bool mark_time(struct tracked_file *file, int descriptor)
{
    struct stat state = {0};
    RAW(SYS_fstat, descriptor, &state);
    int64_t marked_ns = ns_of(state.st_mtim) + 1;
    struct kernel_timespec times[2] = {{0, UTIME_OMIT}, {marked_ns / SECOND_NS, marked_ns % SECOND_NS}};
    if (RAW(SYS_utimensat, descriptor, 0, times, 0) < 0 || RAW(SYS_fstat, descriptor, &state) < 0)
        return false;
    file->modified_ns = ns_of(state.st_mtim);
    file->changed_ns = ns_of(state.st_ctim);
    return file->modified_ns == marked_ns;
}

/* The server reads a file's new end in any case, so an append needs no range. */
static void end(struct tracked_file *file, const struct write_call *call, int64_t start, long written)
{
    bool is_placed = call->offset != AT_POSITION || RAW(SYS_lseek, call->descriptor, 0, SEEK_CUR) == start + written;
    keeper_lock();
    if (written > 0) {
        add_process(file);
        if (is_placed)
            writes_add(file, (uint64_t)start, (uint64_t)(start + written));
        else if (!(RAW(SYS_fcntl, call->descriptor, F_GETFL) & O_APPEND))
            file->is_incomplete = 1; /* another thread has moved the position */
    }
    if (--file->writers == 0 && (written <= 0 || !mark_time(file, call->descriptor))) {
        file->is_incomplete = 1;
        file->writes_left = 0;
    }
    keeper_unlock();
}

bool writes_try(const struct write_call *call, long *result)
{
    struct stat state = {0};
    const struct tracked_file *seen = call->count ? file_of(call->descriptor, &state) : 0;
    if (!seen || !seen->writes_left)
        return false;
    struct change change = change_begin();
    struct tracked_file *file = change.is_held ? begin(call->descriptor) : 0;
    if (file) {
        int64_t start = call->offset == AT_POSITION ? RAW(SYS_lseek, call->descriptor, 0, SEEK_CUR) : call->offset;
        *result = RAW(call->number, call->descriptor, call->data, call->count, call->offset, 0, call->flags);
        end(file, call, start, *result);
    }
    change_end(&change);
    return file != 0;
}
