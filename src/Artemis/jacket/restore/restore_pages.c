/*
 * A restart's pages, read from the segments. Most of that time the kernel makes pages and copies into them, which two
 * processors do faster than one: helpers that share the memory, but are processes of their own, take part of the work,
 * and have gone, together with their ids, before the program's threads are made. The first of them makes huge pages
 * while it is sorted what is to be read.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include "arena.h"
#include "code.h"
#include "end_restart.h"
#include "helper.h"
#include "page_hash.h"
#include "plan.h"
#include "restore_steps.h"
#include "syscalls.h"
#include "text.h"

#define VECTORS 1024
#define PIECE (512ull << 10)    /* the longest piece that is read at once */
#define PORTION 64              /* pieces that a helper takes at once */
#define GAP (16ull << 10)       /* pages in between that nobody wants are read too: another call costs more */
#define MOST_WORKERS 8
#define WORKER_STACK_BYTES 65536
#define WORTH_HELPERS (16ull << 20)
#define MAKES_HUGE_PAGES 0 /* the worker of this number is not started: this process is it */

static const struct region *region_of(uint64_t address)
{
    const struct region *saved = PLAN_AT(SECTION_REGIONS, struct region);
    uint64_t low = 0, high = PLAN_COUNT(SECTION_REGIONS, struct region);
    while (low < high) {
        uint64_t middle = (low + high) / 2;
        if (saved[middle].end <= address)
            low = middle + 1;
        else
            high = middle;
    }
    return &saved[low];
}

/* Anonymous memory that was just mapped is zero by itself. An extent may span several regions. */
static void zero_extent(const struct extent *extent)
{
    static const uint8_t zeros[PAGE_SIZE_BYTES] = {0};
    if (!plan_octets(SECTION_REGIONS))
        return; /* System V memory, in process 1 */
    for (uint64_t page = extent->address; page < extent->address + extent->length; page += PAGE_SIZE_BYTES) {
        const struct region *region = region_of(page);
        if ((region->kind & REGION_ANONYMOUS) && !region->capture)
            page = region->end - PAGE_SIZE_BYTES;
        else if (region->protection & PROT_EXEC)
            code_write(page, zeros, sizeof zeros);
        else
            zero_octets((void *)page, PAGE_SIZE_BYTES);
    }
}

/* An extent by where it is read from, so that each source is opened once and read forward. */
struct reading {
    uint64_t source;
    uint64_t file_offset;
    uint64_t address;
    uint64_t length;
    uint64_t first_hash;
};

static void sort_readings(const struct process_state *state)
{
    const struct extent *extents = PLAN_AT(SECTION_EXTENTS, struct extent);
    table_clear(SCRATCH_SORT);
    ARENA->readings_taken = 0;
    for (uint64_t i = 0, read_before = 0; i < PLAN_COUNT(SECTION_EXTENTS, struct extent); i++) {
        uint64_t address = extents[i].address, position = read_before;
        read_before += extents[i].zero ? 0 : extents[i].length;
        if (restore_keeps_vdso(state) && address >= state->vdso_start && address < state->vdso_end)
            continue;
        if (extents[i].zero) {
            zero_extent(&extents[i]);
            continue;
        }
        for (uint64_t done = 0; done < extents[i].length; done += PIECE) {
            uint64_t left = extents[i].length - done, length = left < PIECE ? left : PIECE;
            struct reading *reading = table_add(SCRATCH_SORT, sizeof *reading);
            if (!reading)
                end_restart("the plan has too many entries", 0);
            *reading = (struct reading){extents[i].source, extents[i].file_offset + done, address + done, length,
                                        (position + done) / PAGE_SIZE_BYTES};
        }
    }
    sort_by_keys(table(SCRATCH_SORT)->data, TABLE_COUNT_OF(SCRATCH_SORT, struct reading), sizeof(struct reading), 2);
}

static long read_code_page(long fd, uint64_t address, uint64_t offset)
{
    uint8_t page[PAGE_SIZE_BYTES];
    long got = RAW(SYS_pread64, fd, page, sizeof page - address % sizeof page, offset);
    if (got > 0)
        code_write(address, page, (uint64_t)got);
    return got;
}

static void read_vectors(long fd, struct iovec *vectors, unsigned count, uint64_t offset)
{
    unsigned done = 0;
    while (done < count) {
        long got = RAW(SYS_preadv, fd, vectors + done, count - done, offset, 0);
        if (got == -EFAULT)
            got = read_code_page(fd, (uint64_t)vectors[done].iov_base, offset);
        if (got <= 0)
            end_restart("pages cannot be read", (uint64_t)vectors[done].iov_base);
        offset += (uint64_t)got;
        for (; done < count && (uint64_t)got >= vectors[done].iov_len; done++)
            got -= (long)vectors[done].iov_len;
        if (got) {
            vectors[done].iov_base = (char *)vectors[done].iov_base + got;
            vectors[done].iov_len -= (uint64_t)got;
        }
    }
}

static long open_source(uint64_t index)
{
    if (index >= PLAN_COUNT(SECTION_SOURCES, struct source))
        end_restart("a source of the plan is not in it", index);
    const char *path = plan_string(PLAN_AT(SECTION_SOURCES, struct source)[index].path);
    long fd = RAW(SYS_openat, AT_FDCWD, path, O_RDONLY | O_CLOEXEC, 0);
    if (fd < 0)
        end_restart_file(path, " cannot be opened, but has pages of the checkpoint", fd);
    return fd;
}

static void verify(const struct reading *reading)
{
    if (reading->first_hash + reading->length / PAGE_SIZE_BYTES > PLAN_COUNT(SECTION_DIRTY, struct page_hash))
        end_restart("the plan lacks the hash of a page", reading->address);
    if (first_damaged_page(reading->address, reading->length,
                           PLAN_AT(SECTION_DIRTY, struct page_hash) + reading->first_hash))
        end_restart_file(plan_string(PLAN_AT(SECTION_SOURCES, struct source)[reading->source].path),
                         " has a page that is damaged", 0);
}

/* Reads the readings from first on, up to end, through the vectors given; *opened and *fd are the last source's. */
static void read_portion(uint64_t first, uint64_t end, struct iovec *vectors, uint64_t *opened, long *fd)
{
    const struct reading *readings = TABLE_AT(SCRATCH_SORT, struct reading);
    bool verifies = ((const struct slab_head *)PLAN_BASE)->flags & PLAN_VERIFIES;
    for (uint64_t i = first; i < end;) {
        if (readings[i].source != *opened) {
            if (*fd >= 0)
                RAW(SYS_close, *fd);
            *opened = readings[i].source;
            *fd = open_source(*opened);
        }
        uint64_t offset = readings[i].file_offset, next = offset, begun = i;
        unsigned count = 0;
        for (; i < end && count < VECTORS - 1 && readings[i].source == *opened; i++) {
            uint64_t gap = readings[i].file_offset - next;
            if (gap > GAP || (verifies && next - offset >= PIECE)) /* it is hashed while it is in the cache */
                break;
            if (gap)
                vectors[count++] = (struct iovec){table(SCRATCH_TEXT)->data, gap};
            vectors[count++] = (struct iovec){(void *)readings[i].address, readings[i].length};
            next = readings[i].file_offset + readings[i].length;
        }
        read_vectors(*fd, vectors, count, offset);
        for (; verifies && begun < i; begun++)
            verify(&readings[begun]);
    }
}

static void work(uint64_t worker)
{
    struct iovec *vectors = (struct iovec *)table(SCRATCH_SCAN)->data + worker * VECTORS;
    uint64_t total = TABLE_COUNT_OF(SCRATCH_SORT, struct reading), opened = ~0ull, first;
    long fd = -1;
    while ((first = __atomic_fetch_add(&ARENA->readings_taken, PORTION, __ATOMIC_SEQ_CST)) < total)
        read_portion(first, first + PORTION < total ? first + PORTION : total, vectors, &opened, &fd);
    if (fd >= 0)
        RAW(SYS_close, fd);
}

static void help(uint64_t worker)
{
    if (worker == MAKES_HUGE_PAGES)
        restore_make_huge_pages();
    else
        work(worker);
}

/* Of the processors there are, as many as the work is worth. */
static unsigned workers_wanted(void)
{
    const struct extent *extents = PLAN_AT(SECTION_EXTENTS, struct extent);
    uint64_t processors[16] = {0}, octets = 0;
    unsigned count = 0;
    for (uint64_t i = 0; i < PLAN_COUNT(SECTION_EXTENTS, struct extent); i++)
        octets += extents[i].zero ? 0 : extents[i].length;
    if (octets < WORTH_HELPERS)
        return 1;
    RAW(SYS_sched_getaffinity, 0, sizeof processors, processors);
    for (unsigned word = 0; word < 16; word++)
        for (uint64_t bits = processors[word]; bits; bits &= bits - 1)
            count++;
    return count < 1 ? 1 : count > MOST_WORKERS ? MOST_WORKERS : count;
}

static long start_helper(uint64_t worker)
{
    return helper_start(CLONE_VM, table(SCRATCH_STACKS)->data + (worker + 1) * WORKER_STACK_BYTES, help, worker, 0);
}

static void await_helper(long helper)
{
    int status = 0;
    if (helper > 0 && (RAW(SYS_wait4, helper, &status, __WALL, 0) != helper || status != 0))
        end_restart("a helper that read pages has failed", helper);
}

void restore_load_pages(const struct process_state *state)
{
    unsigned wanted = workers_wanted();
    long helpers[MOST_WORKERS];
    helpers[0] = wanted > 1 ? start_helper(MAKES_HUGE_PAGES) : 0;
    sort_readings(state);
    if (helpers[0] <= 0)
        restore_make_huge_pages();
    await_helper(helpers[0]);
    for (unsigned i = 1; i < wanted; i++)
        helpers[i] = start_helper(i);
    work(0);
    for (unsigned i = 1; i < wanted; i++)
        await_helper(helpers[i]);
}
