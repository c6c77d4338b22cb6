/*
 * Hooks miss many writes: those of stdio, of inline system calls, and of other programs. So the log must prove that it
 * is complete (ADR 40). It can do that only if the file's one writer is a process with one thread:
 *
 * - The server counts the processes that have written to the file.
 * - One thread cannot make two writes at once. After each recorded write, the modification time is set 1 ns ahead, to a
 *   value that the clock does not give. Any other change then leaves other times than the recorded ones, even within
 *   one tick of the clock.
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

struct tracked_file *writes_file_of(int descriptor)
{
    struct stat state = {0};
    return jacket_is_on() && WRITE_LOG->file_count && RAW(SYS_fstat, descriptor, &state) == 0
               ? writes_file(state.st_dev, state.st_ino)
               : 0;
}

/* That directory has two links, and one for each thread. */
static bool has_one_thread(void)
{
    struct stat threads = {0};
    return RAW(SYS_stat, "/proc/self/task", &threads) == 0 && threads.st_nlink == 3;
}

/* The next checkpoint reads the whole file, so further records would be wasted. */
static void stop_recording(struct tracked_file *file)
{
    file->is_incomplete = 1;
    file->writes_left = 0;
}

/* Null if the write is not to be recorded. */
static struct tracked_file *begin(int descriptor)
{
    struct stat state = {0};
    uint32_t pid = (uint32_t)RAW(SYS_getpid);
    keeper_lock();
    struct tracked_file *file = RAW(SYS_fstat, descriptor, &state) == 0 ? writes_file(state.st_dev, state.st_ino) : 0;
    if (file && ((file->sole_writer && file->sole_writer != pid) || !has_one_thread()))
        stop_recording(file);
    bool is_recorded = file && file->writes_left;
    if (is_recorded) {
        if (ns_of(state.st_mtim) != file->modified_ns || ns_of(state.st_ctim) != file->changed_ns)
            file->is_incomplete = 1;
        file->sole_writer = pid;
        file->writers++;
        file->writes_left--;
    }
    keeper_unlock();
    return is_recorded ? file : 0;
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
        file->writing_processes = 1;
        if (is_placed)
            writes_add(file, (uint64_t)start, (uint64_t)(start + written));
        else if (!(RAW(SYS_fcntl, call->descriptor, F_GETFL) & O_APPEND))
            file->is_incomplete = 1; /* another process has moved the position */
    }
    if (written <= 0 || !mark_time(file, call->descriptor))
        stop_recording(file);
    file->writers--;
    keeper_unlock();
}

bool writes_may_record(const struct write_call *call)
{
    const struct tracked_file *file = call->count ? writes_file_of(call->descriptor) : 0;
    return file && file->writes_left;
}

bool writes_try(const struct write_call *call, long *result)
{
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
