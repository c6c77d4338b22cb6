/* A restart's memory: what was is cleared, what the plan says is mapped, and once its pages are in, it is protected. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/shm.h>
#include <sys/stat.h>
#include "arena.h"
#include "end_restart.h"
#include "maps.h"
#include "pagemap.h"
#include "plan.h"
#include "restore_captures.h"
#include "restore_steps.h"
#include "syscalls.h"
#include "text.h"
#include "vdso.h"

#define DROPPABLE 0x08 /* MAP_DROPPABLE of Linux 6.11; the headers may be older */

static void grow_stack(const struct region *now, const struct region *saved)
{
    /* The kernel's own stack is kept: it grows by being touched, as it did. */
    for (uint64_t page = now->start; page > saved->start;) {
        page -= PAGE_SIZE_BYTES;
        *(volatile char *)page;
    }
}

static const struct region *saved_stack(void)
{
    const struct region *saved = PLAN_AT(SECTION_REGIONS, struct region);
    for (uint64_t i = 0; i < PLAN_COUNT(SECTION_REGIONS, struct region); i++)
        if (saved[i].kind & REGION_STACK)
            return &saved[i];
    return 0;
}

static void clear_region(const struct region *now, bool keeps_vdso)
{
    const struct region *stack = saved_stack();
    if (region_is_jacket_text(now) || (keeps_vdso && (now->kind & (REGION_VDSO | REGION_VVAR))))
        return;
    if (now->kind & REGION_STACK) {
        if (!stack || stack->end != now->end)
            end_restart("the stack lies elsewhere: another environment", now->end);
        RAW(SYS_madvise, now->start, now->end - now->start, MADV_DONTNEED);
        return;
    }
    if (!(now->kind & REGION_HEAP))
        RAW(SYS_munmap, now->start, now->end - now->start);
}

void restore_clear_memory(const struct process_state *state)
{
    table_clear(SECTION_STRINGS);
    if (!maps_read(SCRATCH_REGIONS, ARENA->start_brk))
        end_restart("the memory map cannot be read", 0);
    const struct region *now = TABLE_AT(SCRATCH_REGIONS, struct region);
    uint64_t count = TABLE_COUNT_OF(SCRATCH_REGIONS, struct region);
    for (uint64_t i = 0; i < count; i++)
        clear_region(&now[i], restore_keeps_vdso(state));
    RAW(SYS_brk, state->start_brk);
    if ((uint64_t)RAW(SYS_brk, state->brk) != state->brk)
        end_restart("the heap cannot be restored at its old address", state->brk);
    for (uint64_t i = 0; i < count; i++)
        if (now[i].kind & REGION_STACK)
            grow_stack(&now[i], saved_stack());
    if (restore_keeps_vdso(state))
        restore_move_vdso();
}

/* Whether memory of this region is made here; the rest is in place already. */
static bool is_mapped_here(const struct process_state *state, const struct region *region)
{
    if (region_is_jacket_text(region) || (region->kind & (REGION_STACK | REGION_HEAP)))
        return false;
    return !(region->kind & (REGION_VDSO | REGION_VVAR)) || !restore_keeps_vdso(state);
}

/* The file of a region: as it was, or where the plan has put its content. */
static int open_file(const struct region *region)
{
    bool writable = region->kind & REGION_MAY_WRITE;
    int flags = (writable ? O_RDWR : O_RDONLY) | O_CLOEXEC;
    const char *path = plan_string(region->path);
    struct stat file;
    long fd = region->capture ? open_capture(region->capture, flags) : RAW(SYS_openat, AT_FDCWD, path, flags, 0);
    if (fd < 0 || RAW(SYS_fstat, fd, &file) < 0)
        end_restart_file(path, " cannot be opened, but the program has it mapped", fd);
    int64_t changed = file.st_mtim.tv_sec * 1000000000ll + file.st_mtim.tv_nsec;
    bool checked = !region->capture && !(region->kind & REGION_SHARED);
    if (checked && ((uint64_t)file.st_size != region->file_size || changed != region->file_mtime_ns))
        end_restart_file(path, " is mapped by the program, and was changed since the checkpoint", 0);
    return (int)fd;
}

/* Process 1 has made and filled it. It can only be attached whole, and the program may have kept a part. */
static void attach_region(const struct region *region)
{
    uint64_t length = region->end - region->start;
    long at = RAW(SYS_shmat, region->inode - 1, SYSV_BASE, region->kind & REGION_MAY_WRITE ? 0 : SHM_RDONLY);
    if (at >= 0)
        at = RAW(SYS_mremap, at + region->file_offset, length, length, MREMAP_MAYMOVE | MREMAP_FIXED, region->start);
    if (at < 0)
        end_restart("System V memory cannot be attached again", (uint64_t)-at);
    RAW(SYS_munmap, SYSV_BASE, SYSV_BYTES);
}

/* False on an older kernel. The region then becomes private memory that is wiped at a fork. */
static bool map_droppable(const struct region *region)
{
    return RAW(SYS_mmap, region->start, region->end - region->start, region->protection,
               DROPPABLE | MAP_ANONYMOUS | MAP_FIXED_NOREPLACE, -1, 0) == (long)region->start;
}

/* True for two parts of one file mapping, as after mprotect. */
static bool continues(const struct region *before, const struct region *region)
{
    uint32_t same = REGION_SHARED | REGION_MAY_WRITE;
    return before->end == region->start && before->inode == region->inode && before->device == region->device &&
           before->capture == region->capture && (before->kind & same) == (region->kind & same) &&
           before->file_offset + (before->end - before->start) == region->file_offset;
}

/* The last file that was mapped. The kernel merges only parts with the same open file, and mremap needs them merged. */
struct mapped_file {
    const struct region *region;
    int fd;
};

static int open_or_reuse(const struct region *region, struct mapped_file *last)
{
    if (!last->region || !continues(last->region, region)) {
        if (last->region)
            RAW(SYS_close, last->fd);
        last->fd = open_file(region);
    }
    last->region = region;
    return last->fd;
}

static void map_region(const struct region *region, struct mapped_file *last)
{
    if ((region->kind & REGION_DROPPABLE) && map_droppable(region))
        return;
    bool anonymous = (region->kind & (REGION_ANONYMOUS | REGION_VDSO | REGION_VVAR)) && !region->capture;
    int sharing = region->kind & REGION_SHARED ? MAP_SHARED : MAP_PRIVATE;
    int protection = (int)region->protection;
    int fd = -1;
    if (!anonymous)
        fd = open_or_reuse(region, last);
    else if (ARENA->in_group && sharing == MAP_SHARED)
        fd = open_common_memory(region);
    if (sharing == MAP_PRIVATE || anonymous)
        protection |= PROT_READ | PROT_WRITE; /* until its pages are in */
    int grows = region->kind & REGION_GROWS ? MAP_GROWSDOWN : 0;
    int flags = sharing | grows | MAP_FIXED_NOREPLACE | MAP_NORESERVE | (fd < 0 ? MAP_ANONYMOUS : 0);
    uint64_t length = region->end - region->start, offset = fd < 0 ? 0 : region->file_offset;
    long at = RAW(SYS_mmap, region->start, length, protection, flags, fd, offset);
    if (at == -EPERM || at == -EACCES) /* MemoryDenyWriteExecute: code_write brings its pages in */
        at = RAW(SYS_mmap, region->start, length, region->protection, flags, fd, offset);
    if (at != (long)region->start)
        end_restart("a memory region cannot be mapped at its old address", region->start);
    if (anonymous && fd >= 0)
        RAW(SYS_close, fd);
}

/* The program may have given parts of its heap back by munmap. */
static void cut_heap_holes(const struct process_state *state)
{
    const struct region *saved = PLAN_AT(SECTION_REGIONS, struct region);
    uint64_t at = state->start_brk, end = (state->brk + PAGE_SIZE_BYTES - 1) & ~(PAGE_SIZE_BYTES - 1);
    for (uint64_t i = 0; i < PLAN_COUNT(SECTION_REGIONS, struct region) && at < end; i++) {
        if (saved[i].end <= at || saved[i].start >= end)
            continue;
        if (saved[i].start > at)
            RAW(SYS_munmap, at, saved[i].start - at);
        at = saved[i].end;
    }
    if (at < end)
        RAW(SYS_munmap, at, end - at);
}

void restore_map_memory(const struct process_state *state)
{
    const struct region *saved = PLAN_AT(SECTION_REGIONS, struct region);
    struct mapped_file last = {0};
    cut_heap_holes(state);
    for (uint64_t i = 0; i < PLAN_COUNT(SECTION_REGIONS, struct region); i++)
        if (saved[i].kind & REGION_SYSTEM_V)
            attach_region(&saved[i]);
        else if (is_mapped_here(state, &saved[i]))
            map_region(&saved[i], &last);
    if (last.region)
        RAW(SYS_close, last.fd);
}

/* A kernel that has no guard pages protects them. */
static void restore_guards(void)
{
    const struct run *guards = PLAN_AT(SECTION_GUARDS, struct run);
    for (uint64_t i = 0; i < PLAN_COUNT(SECTION_GUARDS, struct run); i++)
        if (RAW(SYS_madvise, guards[i].start, guards[i].end - guards[i].start, GUARD_INSTALL) < 0)
            RAW(SYS_mprotect, guards[i].start, guards[i].end - guards[i].start, PROT_NONE);
}

void restore_protect_memory(const struct process_state *state)
{
    const struct region *saved = PLAN_AT(SECTION_REGIONS, struct region);
    if (!restore_keeps_vdso(state)) {
        if (state->vdso_start)
            vdso_patch(state->vdso_start);
        /* Later checkpoints name this copy, which is no kernel's. They may hold it unpatched: each restart patches. */
        ARENA->vdso_start = state->vdso_start;
        ARENA->vdso_end = state->vdso_end;
        zero_octets(ARENA->vdso_hash, sizeof ARENA->vdso_hash);
    }
    for (uint64_t i = 0; i < PLAN_COUNT(SECTION_REGIONS, struct region); i++) {
        bool heap = saved[i].kind & (REGION_HEAP | REGION_STACK);
        if ((is_mapped_here(state, &saved[i]) || heap) && saved[i].protection != (PROT_READ | PROT_WRITE))
            RAW(SYS_mprotect, saved[i].start, saved[i].end - saved[i].start, saved[i].protection);
    }
    restore_guards(); /* before memory is locked: then there can be no new ones */
}
