/*
 * The files whose content belongs to a checkpoint: open for writing, mapped shared and writable, or without a name.
 * Everything that shows the same file, a read-only mapping too, is led to the same capture.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <sys/stat.h>
#include "arena.h"
#include "claims.h"
#include "descriptors.h"
#include "holdings.h"
#include "keep.h"
#include "layout.h"
#include "links.h"
#include "names.h"
#include "syscalls.h"
#include "text.h"

/* A descriptor or a region, by its file. */
struct shown {
    uint64_t device;
    uint64_t inode;
    uint64_t offset;
    struct descriptor *descriptor;
    struct region *region;
};

static const char deleted[] = " (deleted)";

static bool kernel_makes_it(const char *path)
{
    return text_starts(path, "/proc/") || text_starts(path, "/sys/");
}

static bool add_shown(uint64_t device, uint64_t inode, struct descriptor *descriptor, struct region *region)
{
    struct shown *shown = table_add(SCRATCH_SORT, sizeof *shown);
    if (!shown)
        return false;
    *shown = (struct shown){device, inode, region ? region->file_offset : 0, descriptor, region};
    return true;
}

static bool gather(void)
{
    struct descriptor *descriptors = TABLE_AT(SECTION_DESCRIPTORS, struct descriptor);
    struct region *regions = TABLE_AT(SECTION_REGIONS, struct region);
    for (uint64_t i = 0; i < TABLE_COUNT_OF(SECTION_DESCRIPTORS, struct descriptor); i++) {
        struct descriptor *one = &descriptors[i];
        if (one->type == DESCRIPTOR_FILE && S_ISREG(one->mode) && !(one->flags & O_PATH) &&
            !kernel_makes_it(string_at(one->path)) && !add_shown(one->device, one->inode, one, 0))
            return false;
    }
    for (uint64_t i = 0; i < TABLE_COUNT_OF(SECTION_REGIONS, struct region); i++) {
        struct region *one = &regions[i];
        if (one->path && text_starts(string_at(one->path), "/[aio]")) /* the kernel's ring of an io_setup */
            return fail(FAILURE_UNSUPPORTED, "The program has a context of AIO, [aio], which cannot be saved.");
        if (one->inode && !(one->kind & REGION_JACKET) &&
            !add_shown(one->device, one->inode, 0, one))
            return false;
    }
    return true;
}

/* What the kernel calls deleted may be a file of such a name, or have another one. */
static bool has_lost_name(const struct descriptor *descriptor)
{
    const char *path = string_at(descriptor->path);
    return descriptor->links == 0 ||
           (text_ends(path, deleted) && !leads_to(path, descriptor->device, descriptor->inode));
}

/* Mapped here, and open in some process of the cut. */
static bool is_common(const struct shown *shown)
{
    return ARENA->in_group && shown->region && is_file_claimed(shown->device, shown->inode);
}

static bool wanted(const struct shown *shown)
{
    if (shown->descriptor)
        return (shown->descriptor->flags & O_ACCMODE) != O_RDONLY || has_lost_name(shown->descriptor);
    return is_common(shown) || (shown->region->kind & (REGION_MAY_WRITE | REGION_ANONYMOUS)) == REGION_MAY_WRITE;
}

/*
 * The name without the kernel's remark, and whether it leads to this file. One that was given its final name by link,
 * and lost its first one, is found by that.
 */
static uint32_t name_of(const struct shown *shown, struct capture *capture)
{
    char *path = (char *)table(SCRATCH_CHANNEL)->data;
    const char *told = string_at(shown->descriptor ? shown->descriptor->path : shown->region->path);
    struct stat file;
    copy_octets(path, told, text_length(told) + 1);
    bool leads = leads_to(path, shown->device, shown->inode);
    if (!leads && text_ends(path, deleted))
        path[text_length(path) - (sizeof deleted - 1)] = 0;
    bool has_name = !shown->descriptor || shown->descriptor->links > 0;
    leads = leads || leads_to(path, shown->device, shown->inode) ||
            (has_name && find_other_name(path, shown->inode, ~0ull) &&
             leads_to(path, shown->device, shown->inode));
    bool is_elsewhere = !leads && shown->descriptor && has_name && links_has_own((int)shown->descriptor->fd);
    leads = leads || (is_elsewhere && links_find(path, shown->device, shown->inode));
    if (!leads && is_elsewhere) {
        blame(shown->descriptor->fd);
        fail_with(FAILURE_UNSUPPORTED, "The program has a file open that was called ", path,
                  " and has another name now, in another directory, which cannot be found: close it, or give it that "
                  "name.");
        return 0;
    }
    if (!leads)
        capture->flags |= CAPTURE_UNLINKED;
    else if (!shown->descriptor && RAW(SYS_newfstatat, AT_FDCWD, path, &file, 0) == 0) {
        capture->size = (uint64_t)file.st_size;
        capture->mtime_ns = file.st_mtim.tv_sec * 1000000000ll + file.st_mtim.tv_nsec;
        capture->mode = file.st_mode;
    }
    return string_add(path);
}

static void add_to(struct capture *capture, uint32_t number, const struct shown *shown)
{
    if (shown->region) {
        shown->region->capture = number;
        if (shown->region->kind & REGION_MAY_WRITE)
            capture->flags |= CAPTURE_MAPPED;
        return;
    }
    shown->descriptor->capture = number;
    bool readable = (shown->descriptor->flags & O_ACCMODE) != O_WRONLY;
    if (capture->descriptor < 0 || readable)
        capture->descriptor = (int32_t)shown->descriptor->fd;
}

static bool capture_group(const struct shown *first, uint64_t count)
{
    const struct shown *named = first;
    struct capture *capture = table_add(SECTION_CAPTURES, sizeof *capture);
    if (!capture)
        return false;
    uint32_t number = (uint32_t)TABLE_COUNT_OF(SECTION_CAPTURES, struct capture);
    capture->device = first->device;
    capture->inode = first->inode;
    capture->descriptor = -1;
    for (uint64_t i = 0; i < count; i++) {
        add_to(capture, number, &first[i]);
        if (first[i].descriptor)
            named = &first[i];
    }
    if (is_common(first)) {
        capture->flags |= CAPTURE_COMMON;
        return true;
    }
    if (named->descriptor && text_starts(string_at(named->descriptor->path), "/memfd:")) {
        long seals = RAW(SYS_fcntl, named->descriptor->fd, F_GET_SEALS);
        for (uint64_t i = 0; i < count; i++)
            if (first[i].descriptor)
                first[i].descriptor->seals = seals > 0 ? (uint32_t)seals : 0;
        capture->flags |= CAPTURE_MEMFD;
    }
    if (named->descriptor) {
        capture->size = named->descriptor->size;
        capture->mtime_ns = named->descriptor->mtime_ns;
        capture->mode = named->descriptor->mode;
    }
    capture->path = name_of(named, capture);
    if (ARENA->failure_code)
        return false;
    if ((capture->flags & CAPTURE_UNLINKED) && capture->descriptor < 0)
        return fail_with(FAILURE_UNSUPPORTED, "The program writes to a mapped file without a name: ",
                         string_at(capture->path), ", which cannot be saved.");
    return true;
}

/* Shared memory that no descriptor leads to is part of the image, once: two mappings of one part would come apart. */
static bool mapped_once(const struct shown *first, uint64_t count)
{
    for (uint64_t i = 1; i < count; i++) {
        const struct region *before = first[i - 1].region, *here = first[i].region;
        bool shared = before && here && (here->kind & REGION_SHARED) && (here->kind & REGION_ANONYMOUS);
        if (shared && here->file_offset < before->file_offset + (before->end - before->start))
            return fail(FAILURE_UNSUPPORTED, "The program has mapped the same shared memory at two places.");
    }
    return true;
}

bool captures_save(void)
{
    layout_save();
    table_clear(SECTION_CAPTURES);
    table_clear(SCRATCH_SORT);
    if (!gather())
        return false;
    struct shown *all = TABLE_AT(SCRATCH_SORT, struct shown);
    uint64_t count = TABLE_COUNT_OF(SCRATCH_SORT, struct shown);
    sort_by_keys(all, count, sizeof *all, 3);
    for (uint64_t i = 0, end; i < count; i = end) {
        bool belongs = false;
        for (end = i; end < count && all[end].device == all[i].device && all[end].inode == all[i].inode; end++)
            belongs |= wanted(&all[end]);
        if (!(belongs ? capture_group(all + i, end - i) : ARENA->in_group || mapped_once(all + i, end - i)))
            return false;
    }
    return true;
}

/*
 * What is open for writing anywhere in it, the checkpoint holds whole. What is open for going on with only may have
 * been kept by its length alone: written over, it is kept again.
 */
void captures_tell(void)
{
    const struct descriptor *descriptors = TABLE_AT(SECTION_DESCRIPTORS, struct descriptor);
    const struct capture *captures = TABLE_AT(SECTION_CAPTURES, struct capture);
    for (uint64_t i = 0; i < TABLE_COUNT_OF(SECTION_DESCRIPTORS, struct descriptor); i++)
        if (descriptors[i].capture && (descriptors[i].flags & O_ACCMODE) != O_RDONLY &&
            !(descriptors[i].flags & O_APPEND))
            keep_held(descriptors[i].inode, descriptors[i].device);
    for (uint64_t i = 0; i < TABLE_COUNT_OF(SECTION_CAPTURES, struct capture); i++)
        if (captures[i].flags & CAPTURE_MAPPED)
            keep_held(captures[i].inode, captures[i].device);
}
