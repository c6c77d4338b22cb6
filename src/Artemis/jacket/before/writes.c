/*
 * The log must show that it is complete (ADR 40):
 *
 * - The server counts the processes that have written to the file. Each must have logged a write.
 * - After each logged write, the modification time is set 1 ns ahead, to a value that the clock does not give. Any
 *   other change then leaves other times than the logged ones, even within one tick of the clock.
 * - That fails for a write at the same moment as a logged one. So a process that may write to a file past the log logs
 *   nothing for that file, and the count shows its writes.
 */
#define _GNU_SOURCE
#include "writes.h"
#include <fcntl.h>
#include <linux/fs.h>
#include <sys/stat.h>
#include <unistd.h>
#include "change.h"
#include "fifo_writes.h"
#include "keeper.h"
#include "presence.h"
#include "syscalls.h"

#define SECOND_NS 1000000000LL
#define BYPASSED_MAX 16

/* The inodes to which this process writes past the log. A count above the limit stands for all files. */
static uint64_t bypassed[BYPASSED_MAX];
static uint32_t bypassed_count;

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

/* The same before a write, which may also go to a FIFO. */
static struct tracked_file *target_of(int descriptor)
{
    struct stat state = {0};
    if (!jacket_is_on() || !(WRITE_LOG->file_count || KEEPER->writes_fifos) || RAW(SYS_fstat, descriptor, &state) < 0)
        return 0;
    if (S_ISFIFO(state.st_mode) && KEEPER->writes_fifos)
        fifo_writes_note(descriptor, state.st_ino);
    return writes_file(state.st_dev, state.st_ino);
}

static bool has_process(const uint32_t *ids, uint32_t count)
{
    uint32_t pid = (uint32_t)RAW(SYS_getpid);
    for (uint32_t i = 0; i < count; i++)
        if (ids[i] == pid)
            return true;
    return false;
}

bool writes_count_process(uint32_t *ids, uint32_t *count, uint32_t count_max)
{
    if (has_process(ids, *count))
        return true;
    if (*count == count_max)
        return false;
    ids[(*count)++] = (uint32_t)RAW(SYS_getpid);
    return true;
}

/* The next checkpoint reads the whole file, so further records would be wasted. */
static void stop_recording(struct tracked_file *file)
{
    file->is_incomplete = 1;
    file->writes_left = 0;
}

static bool is_bypassed(const struct tracked_file *file)
{
    for (uint32_t i = 0; i < bypassed_count && i < BYPASSED_MAX; i++)
        if (bypassed[i] == file->inode)
            return true;
    return !writes_are_seen();
}

void writes_bypassed(int descriptor)
{
    struct tracked_file *file = target_of(descriptor);
    if (!file || is_bypassed(file))
        return;
    struct change change = change_begin();
    keeper_lock();
    file = writes_file_of(descriptor); /* a checkpoint may have moved the entry */
    if (file) {
        stop_recording(file);
        if (bypassed_count < BYPASSED_MAX)
            bypassed[bypassed_count] = file->inode;
        bypassed_count++;
    }
    keeper_unlock();
    change_end(&change);
}

bool writes_are_seen(void)
{
    return bypassed_count <= BYPASSED_MAX;
}

void writes_bypassed_everywhere(void)
{
    if (!writes_are_seen())
        return;
    struct change change = change_begin();
    keeper_lock();
    bypassed_count = BYPASSED_MAX + 1;
    for (uint32_t i = 0; i < WRITE_LOG->file_count && i < TRACKED_FILES_MAX; i++) {
        struct tracked_file *file = &WRITE_LOG->files[i];
        if (has_process(file->writer_ids, file->writing_processes)) /* also from before an exec */
            stop_recording(file);
    }
    keeper_unlock();
    change_end(&change);
}

int writes_target_argument(int number)
{
    switch (number) {
    case SYS_write: case SYS_writev: case SYS_pwrite64: case SYS_pwritev: case SYS_pwritev2: case SYS_sendfile:
    case SYS_fallocate: case SYS_ioctl:
        return 0;
    case SYS_splice: case SYS_copy_file_range:
        return 2;
    default:
        return -1;
    }
}

bool writes_is_clone(uint32_t request)
{
    return request == FICLONE || request == FICLONERANGE;
}

void writes_before_call(int number, const long *arguments)
{
    int target = writes_target_argument(number);
    if (target >= 0 && (number != SYS_ioctl || writes_is_clone((uint32_t)arguments[1])))
        writes_bypassed((int)arguments[target]);
}

/* While another logged write is under way, the times tell nothing. */
static bool start_record(struct tracked_file *file, const struct stat *state)
{
    bool has_mark = ns_of(state->st_mtim) == file->modified_ns && ns_of(state->st_ctim) == file->changed_ns;
    if (!file->writes_left || is_bypassed(file) ||
        !writes_count_process(file->writer_ids, &file->writing_processes, WRITERS_MAX)) {
        stop_recording(file);
        return false;
    }
    if (!file->writers && !has_mark)
        file->is_incomplete = 1;
    file->writers++;
    file->writes_left--;
    return true;
}

bool writes_begin(struct logged_write *logged, int descriptor)
{
    struct stat state = {0};
    if (!target_of(descriptor))
        return false;
    *logged = (struct logged_write){.change = change_begin(), .descriptor = descriptor};
    keeper_lock();
    struct tracked_file *file = RAW(SYS_fstat, descriptor, &state) == 0 ? writes_file(state.st_dev, state.st_ino) : 0;
    logged->file = file && start_record(file, &state) ? file : 0;
    keeper_unlock();
    logged->size = state.st_size;
    if (logged->file)
        logged->position = RAW(SYS_lseek, descriptor, 0, SEEK_CUR);
    return true;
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
static void end_record(const struct logged_write *logged, int64_t offset, int64_t bytes)
{
    struct tracked_file *file = logged->file;
    int64_t start = offset == AT_POSITION ? logged->position : offset;
    bool is_placed = offset != AT_POSITION || RAW(SYS_lseek, logged->descriptor, 0, SEEK_CUR) == start + bytes;
    keeper_lock();
    if (bytes > 0 && is_placed)
        writes_add(file, (uint64_t)start, (uint64_t)(start + bytes));
    else if (bytes > 0 && !(RAW(SYS_fcntl, logged->descriptor, F_GETFL) & O_APPEND))
        file->is_incomplete = 1; /* another thread has moved the position */
    if (bytes < 0 || !mark_time(file, logged->descriptor)) /* its event makes the server count this process */
        stop_recording(file);
    file->writers--;
    keeper_unlock();
}

void writes_end(struct logged_write *logged, int64_t offset, int64_t bytes)
{
    if (logged->file)
        end_record(logged, offset, bytes);
    change_end(&logged->change);
}
