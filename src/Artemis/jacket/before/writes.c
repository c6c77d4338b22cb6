/*
 * Hooks miss many writes: those of stdio, of inline system calls, and of other programs. So the log must prove that it
 * is complete (ADR 40). The server counts the processes that have written to the file, and each of them must be one
 * that has made only recorded writes:
 *
 * - A helper makes one recorded write, and ends.
 * - A process with one thread needs no helper while it is the file's only writer. After each recorded write, the
 *   modification time is set 1 ns ahead, to a value that the clock does not give. Any other change then leaves other
 *   times than the recorded ones, even within one tick of the clock.
 */
#define _GNU_SOURCE
#include "writes.h"
#include <fcntl.h>
#include <sched.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include "change.h"
#include "helper.h"
#include "keeper.h"
#include "presence.h"
#include "syscalls.h"

#define SECOND_NS 1000000000LL
#define HELPER_STACK_BYTES 2048

struct recorded_write {
    const struct write_call *call;
    struct tracked_file *file;
    bool needs_helper;
    long result;
};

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

static bool may_write_itself(struct tracked_file *file)
{
    if (file->sole_writer == WRITTEN_BY_HELPERS)
        return false;
    uint32_t pid = (uint32_t)RAW(SYS_getpid);
    bool is_alone = (!file->sole_writer || file->sole_writer == pid) && has_one_thread();
    if (!is_alone && file->sole_writer)
        file->is_incomplete = 1; /* that process is counted already, so its other writes would not show */
    file->sole_writer = is_alone ? pid : WRITTEN_BY_HELPERS;
    return is_alone;
}

/* False if the write is not to be recorded. */
static bool begin(struct recorded_write *one)
{
    struct stat state = {0};
    keeper_lock();
    struct tracked_file *file =
        RAW(SYS_fstat, one->call->descriptor, &state) == 0 ? writes_file(state.st_dev, state.st_ino) : 0;
    if (file && file->writes_left) {
        if (!file->writers && (ns_of(state.st_mtim) != file->modified_ns || ns_of(state.st_ctim) != file->changed_ns))
            file->is_incomplete = 1;
        file->writers++;
        file->writes_left--;
        one->file = file;
        one->needs_helper = !may_write_itself(file);
    }
    keeper_unlock();
    return one->file != 0;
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
static void end(const struct recorded_write *one, int64_t start)
{
    const struct write_call *call = one->call;
    struct tracked_file *file = one->file;
    long written = one->result;
    bool is_placed = call->offset != AT_POSITION || RAW(SYS_lseek, call->descriptor, 0, SEEK_CUR) == start + written;
    keeper_lock();
    if (written > 0) {
        file->writing_processes = one->needs_helper ? file->writing_processes + 1 : 1;
        if (is_placed)
            writes_add(file, (uint64_t)start, (uint64_t)(start + written));
        else if (!(RAW(SYS_fcntl, call->descriptor, F_GETFL) & O_APPEND))
            file->is_incomplete = 1; /* another thread has moved the position */
    }
    file->writers--;
    if (written <= 0 || (!file->writers && !mark_time(file, call->descriptor))) {
        file->is_incomplete = 1;
        file->writes_left = 0;
    }
    keeper_unlock();
}

static void perform(uint64_t argument)
{
    struct recorded_write *one = (struct recorded_write *)argument;
    const struct write_call *call = one->call;
    int64_t start = call->offset == AT_POSITION ? RAW(SYS_lseek, call->descriptor, 0, SEEK_CUR) : call->offset;
    one->result = RAW(call->number, call->descriptor, call->data, call->count, call->offset, 0, call->flags);
    end(one, start);
}

/* The helper sends no SIGCHLD, and an ordinary wait does not see it. No checkpoint is taken before it is reaped. */
static __attribute__((noinline)) void perform_in_helper(struct recorded_write *one)
{
    char stack[HELPER_STACK_BYTES] __attribute__((aligned(16)));
    long flags = CLONE_VM | CLONE_FILES | CLONE_SIGHAND | CLONE_UNTRACED;
    long helper = helper_start(flags, stack + sizeof stack, perform, (uint64_t)one, 0);
    if (helper < 0) {
        one->file->is_incomplete = 1;
        one->needs_helper = false;
        perform((uint64_t)one);
    }
    while (helper > 0 && RAW(SYS_wait4, helper, 0, __WCLONE, 0) == -EINTR)
        continue;
}

bool writes_try(const struct write_call *call, long *result)
{
    const struct tracked_file *seen = call->count ? writes_file_of(call->descriptor) : 0;
    if (!seen || !seen->writes_left)
        return false;
    struct recorded_write one = {.call = call, .result = -EIO /* if the helper is killed */};
    struct change change = change_begin();
    if (change.is_held && begin(&one)) {
        if (one.needs_helper)
            perform_in_helper(&one);
        else
            perform((uint64_t)&one);
    }
    change_end(&change);
    *result = one.result;
    return one.file && !(one.needs_helper && one.result == -EFBIG); /* the caller must get that call's SIGXFSZ */
}
