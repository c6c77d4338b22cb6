/*
 * The mappings of a tracked file are write-protected with userfaultfd, as the program's memory is. The log counts the
 * mappings that are watched, and those that are reported at the next checkpoint. The server reads the whole file unless
 * the two numbers agree: a mapping may have been removed, or its process may have ended.
 */
#define _GNU_SOURCE
#include "file_marks.h"
#include <linux/userfaultfd.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include "file_access.h"
#include "keeper.h"
#include "pagemap.h"
#include "syscalls.h"
#include "text.h"
#include "writes.h"

#define MAPPINGS_MAX 128
#define MAPPED_BYTES_MAX (64ULL << 30U) /* the marks take 2 MiB for each GiB */
#define READ_ONLY_BYTES_MAX (4ULL << 30U) /* such a mapping is often far larger than its file */

struct mapping {
    uint64_t start;
    uint64_t end;
    uint64_t file_offset;
    uint64_t device;
    uint64_t inode;
};

/* A child inherits the list, but not the protection, so its reports fail. */
static struct mapping watched[MAPPINGS_MAX];
static uint32_t watched_count;

static bool report(struct tracked_file *file, const struct mapping *mapping)
{
    runs_clear();
    if (RAW(SYS_msync, mapping->start, mapping->end - mapping->start, MS_ASYNC) < 0 ||
        !pagemap_unprotected(mapping->start, mapping->end))
        return false;
    const struct run *runs = TABLE_AT(SECTION_DIRTY, struct run);
    uint64_t base = mapping->start - mapping->file_offset;
    for (uint64_t i = 0; i < TABLE_COUNT_OF(SECTION_DIRTY, struct run); i++)
        writes_add(file, runs[i].start - base, runs[i].end - base);
    return true;
}

static bool protect(const struct mapping *mapping, uint64_t bytes_max)
{
    struct uffdio_range all = {mapping->start, mapping->end - mapping->start};
    struct uffdio_register request = {.range = all, .mode = UFFDIO_REGISTER_MODE_WP};
    struct uffdio_writeprotect protection = {.range = all, .mode = UFFDIO_WRITEPROTECT_MODE_WP};
    return ARENA->tracking == TRACKING_SCAN && all.len <= bytes_max &&
           RAW(SYS_ioctl, ARENA->own_fds[OWN_USERFAULT], UFFDIO_REGISTER, &request) >= 0 &&
           RAW(SYS_ioctl, ARENA->own_fds[OWN_USERFAULT], UFFDIO_WRITEPROTECT, &protection) >= 0;
}

static bool was_watched(const struct mapping *mapping, const struct mapping *before, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (same_octets(mapping, &before[i], sizeof *mapping))
            return true;
    return false;
}

/* mprotect can make a read-only mapping writable. One that cannot be protected is missing from the next report. */
static void watch(const struct region *region, const struct mapping *before, uint32_t count)
{
    struct mapping mapping = {region->start, region->end, region->file_offset, region->device, region->inode};
    struct tracked_file *file = region->kind & REGION_MAY_WRITE ? writes_file(region->device, region->inode) : 0;
    if (!file)
        return;
    bool is_reported = was_watched(&mapping, before, count) && report(file, &mapping);
    if (is_reported)
        file->mappings_reported++;
    else
        file->is_incomplete = 1;
    if (file_access_hides_mappings())
        file->may_be_mapped = 1;
    file->mappings_watched++;
    uint64_t bytes_max = region->protection & PROT_WRITE ? MAPPED_BYTES_MAX : READ_ONLY_BYTES_MAX;
    if (watched_count < MAPPINGS_MAX && (is_reported || protect(&mapping, bytes_max)))
        watched[watched_count++] = mapping;
}

/* A write through kernel AIO causes no fanotify event. The launcher hides AIO, unless it is allowed. */
static void distrust_async_io(void)
{
    if (RAW(SYS_io_setup, 0, 0) != -ENOSYS)
        for (uint32_t i = 0; i < WRITE_LOG->file_count && i < TRACKED_FILES_MAX; i++)
            WRITE_LOG->files[i].is_incomplete = 1;
}

void file_marks_report(void)
{
    struct mapping before[MAPPINGS_MAX];
    uint32_t count = watched_count;
    copy_octets(before, watched, count * sizeof *before);
    watched_count = 0;
    if (!WRITE_LOG->file_count)
        return;
    distrust_async_io();
    file_access_report();
    keeper_lock();
    if (WRITE_LOG->reported_at && WRITE_LOG->reported_at != ARENA->number)
        file_access_remapped(); /* the server has not read the reports of the last attempt */
    WRITE_LOG->reported_at = ARENA->number;
    const struct region *regions = TABLE_AT(SECTION_REGIONS, struct region);
    for (uint64_t i = 0; i < TABLE_COUNT_OF(SECTION_REGIONS, struct region); i++)
        watch(&regions[i], before, count);
    keeper_unlock();
}
