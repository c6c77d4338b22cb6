/*
 * A write to shared memory leaves a mark in the writer's page table alone. So each member watches its own mappings, and
 * tells its marks when it stands. Together they are all writes only if every mapping of the last cut is still there,
 * and no other has been made since, be it for a moment: else the pages have to be compared (shared_pages.c).
 */
#define _GNU_SOURCE
#include "shared_marks.h"
#include <fcntl.h>
#include <linux/userfaultfd.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include "common.h"
#include "notes.h"
#include "pagemap.h"
#include "syscalls.h"

#define WATCHED_BYTES_MOST (64ull << 30) /* the marks take 2 MiB for each GiB, in each process */

/* SCRATCH_WATCHED: this process's mappings. */
struct watched {
    uint64_t start, end, file_offset, inode;
    uint32_t pid;     /* a child inherits the table, and watches nothing */
    uint32_t round;   /* of COMMON */
    uint32_t watcher; /* its place there */
    uint32_t has_lost;
};

#define WATCHED TABLE_AT(SCRATCH_WATCHED, struct watched)
#define WATCHED_COUNT TABLE_COUNT_OF(SCRATCH_WATCHED, struct watched)
#define OPEN_MARKS (&COMMON->marks[COMMON->marks_round & 1])
#define CLOSED_MARKS (&COMMON->marks[~COMMON->marks_round & 1])

bool is_only_inherited(const struct region *region)
{
    const uint32_t shared = REGION_SHARED | REGION_ANONYMOUS;
    char folder[GROUP_PATH_BYTES];
    struct stat common;
    if ((region->kind & (shared | REGION_SYSTEM_V)) != shared || region->capture)
        return false;
    if (text_starts(string_at(region->path), "/dev/zero") || text_starts(string_at(region->path), "[anon_shmem"))
        return true;
    in_group_folder(folder, COMMON_FOLDER); /* where a restart makes it */
    return RAW(SYS_newfstatat, AT_FDCWD, folder, &common, 0) == 0 && common.st_dev == region->device;
}

/* Since the last call. However a fork was made, it has taken from the parent the right to write to each page. */
static bool may_have_forked(void)
{
    struct rusage before = {0}, after = {0};
    RAW(SYS_getrusage, RUSAGE_THREAD, &before);
    *(volatile uint8_t *)table(SCRATCH_FORKED)->data = 1;
    RAW(SYS_getrusage, RUSAGE_THREAD, &after);
    return after.ru_minflt != before.ru_minflt || after.ru_majflt != before.ru_majflt;
}

static bool tell_runs(const struct watched *one)
{
    runs_clear();
    if (RAW(SYS_msync, one->start, one->end - one->start, MS_ASYNC) < 0 /* a part is not mapped any more */ ||
        !pagemap_unprotected(one->start, one->end))
        return false;
    const struct run *runs = TABLE_AT(SECTION_DIRTY, struct run);
    uint64_t count = TABLE_COUNT_OF(SECTION_DIRTY, struct run), base = one->start - one->file_offset;
    if (count > MARKED_RUNS_MOST || OPEN_MARKS->runs_count > MARKED_RUNS_MOST)
        return false;
    uint32_t at = __atomic_fetch_add(&OPEN_MARKS->runs_count, (uint32_t)count, __ATOMIC_SEQ_CST);
    for (uint64_t i = 0; i < count && at + i < MARKED_RUNS_MOST; i++)
        OPEN_MARKS->runs[at + i] = (struct marked_run){one->inode, (uint32_t)((runs[i].start - base) / PAGE_SIZE_BYTES),
                                                       (uint32_t)((runs[i].end - base) / PAGE_SIZE_BYTES)};
    return true;
}

void marks_tell(void)
{
    if (!WATCHED_COUNT || WATCHED->pid != ARENA_OWNER || WATCHED->round != COMMON->marks_round)
        return;
    bool has_lost = may_have_forked() | hooks_saw_unmarked();
    for (struct watched *one = WATCHED; one < WATCHED + WATCHED_COUNT; one++) {
        one->has_lost = one->has_lost || has_lost || !tell_runs(one); /* it stays so if this cut is given up */
        if (!one->has_lost)
            OPEN_MARKS->watchers[one->watcher].told = ARENA->number;
    }
}

void marks_close(void)
{
    CLOSED_MARKS->watchers_count = CLOSED_MARKS->runs_count = 0;
    COMMON->marks_round++;
}

static bool have_all_told(uint64_t inode)
{
    const struct marks *marks = CLOSED_MARKS;
    bool is_watched = false;
    if (marks->watchers_count > WATCHERS_MOST || marks->runs_count > MARKED_RUNS_MOST)
        return false;
    for (uint32_t i = 0; i < marks->watchers_count; i++) {
        if (marks->watchers[i].inode == inode && marks->watchers[i].told != ARENA->number)
            return false;
        is_watched |= marks->watchers[i].inode == inode;
    }
    return is_watched;
}

/* Whether the whole region is among the first so many mappings, and has been told of up to this cut. */
static bool has_told(const struct region *region, uint64_t count)
{
    uint64_t at = region->start;
    for (const struct watched *one = WATCHED; one < WATCHED + count; one++)
        if (one->start <= at && at < one->end && one->pid == ARENA_OWNER && one->inode == region->inode &&
            !one->has_lost && one->round + 1 == COMMON->marks_round)
            at = one->end;
    return at >= region->end;
}

bool marks_of(const struct region *region, uint8_t *pages)
{
    if (!ARENA->in_group || !has_told(region, WATCHED_COUNT) || !have_all_told(region->inode))
        return false;
    uint64_t first = region->file_offset / PAGE_SIZE_BYTES;
    uint64_t end = first + (region->end - region->start) / PAGE_SIZE_BYTES;
    zero_octets(pages, end - first);
    for (const struct marked_run *run = CLOSED_MARKS->runs; run < CLOSED_MARKS->runs + CLOSED_MARKS->runs_count; run++)
        for (uint64_t page = run->first_page; run->inode == region->inode && page < run->end_page; page++)
            if (first <= page && page < end)
                pages[page - first] = 1;
    return true;
}

/* Pages that are not there are protected too: one that was written, and has left the page table since, is not. */
static bool protect(const struct region *region)
{
    struct uffdio_range all = {region->start, region->end - region->start};
    struct uffdio_register request = {.range = all, .mode = UFFDIO_REGISTER_MODE_WP};
    struct uffdio_writeprotect protection = {.range = all, .mode = UFFDIO_WRITEPROTECT_MODE_WP};
    return ARENA->tracking == TRACKING_SCAN && (region->protection & 1) &&
           region->file_offset + all.len <= WATCHED_BYTES_MOST &&
           RAW(SYS_ioctl, ARENA->own_fds[OWN_USERFAULT], UFFDIO_REGISTER, &request) >= 0 &&
           RAW(SYS_ioctl, ARENA->own_fds[OWN_USERFAULT], UFFDIO_WRITEPROTECT, &protection) >= 0;
}

static void watch(const struct region *region, uint64_t old_count)
{
    bool goes_on = has_told(region, old_count);
    if (!goes_on && have_all_told(region->inode)) /* the next try is a full one, and knows this mapping */
        fail(FAILURE_PASSING, "It has a mapping of shared memory whose writes were not watched.");
    uint32_t watcher = __atomic_fetch_add(&OPEN_MARKS->watchers_count, 1, __ATOMIC_SEQ_CST);
    struct watched *one = table_add(SCRATCH_WATCHED, sizeof *one);
    if (!one)
        return;
    *one = (struct watched){region->start, region->end, region->file_offset, region->inode, ARENA_OWNER,
                            COMMON->marks_round, watcher, watcher >= WATCHERS_MOST || !(goes_on || protect(region))};
    if (watcher < WATCHERS_MOST) {
        OPEN_MARKS->watchers[watcher].inode = region->inode;
        OPEN_MARKS->watchers[watcher].told = 0;
    }
}

bool marks_watch(void)
{
    const struct region *region = TABLE_AT(SECTION_REGIONS, struct region);
    uint64_t old_count = WATCHED_COUNT;
    for (uint64_t left = TABLE_COUNT_OF(SECTION_REGIONS, struct region); left; left--, region++)
        if (is_only_inherited(region))
            watch(region, old_count);
    table(SCRATCH_WATCHED)->used -= old_count * sizeof *WATCHED;
    copy_octets(WATCHED, WATCHED + old_count, table(SCRATCH_WATCHED)->used);
    if (WATCHED_COUNT && !old_count) /* else the kernel might give the right to write back, with a huge page */
        RAW(SYS_madvise, table(SCRATCH_FORKED)->data, PAGE_SIZE_BYTES, MADV_NOHUGEPAGE);
    if (WATCHED_COUNT) {
        may_have_forked();
        hooks_forget_unmarked();
    }
    return !ARENA->failure_code;
}
