/*
 * Who saves shared memory keeps a sum of each page, and gives only those whose sum is another one. It looks at the
 * pages that somebody has written, or at all where that is not known. The sum is NH (RFC 4418) over words of 64 bits
 * with a random key: whatever two pages hold, theirs are the same with a chance of 1 in 2^63 at most.
 */
#define _GNU_SOURCE
#include "shared_pages.h"
#include <sys/mman.h>
#include <sys/sysinfo.h>
#include "arena.h"
#include "pagemap.h"
#include "shared_marks.h"
#include "syscalls.h"
#include "text.h"

#define WORDS (PAGE_SIZE_BYTES / sizeof(uint64_t))

typedef unsigned __int128 page_sum; /* 0: the checkpoint does not have the page */

/* SCRATCH_SUMS: the key, and then the regions that the last checkpoint has saved, each from the start of a page. */
struct summed {
    uint64_t start, end;
    page_sum sums[];
};

#define KEY TABLE_AT(SCRATCH_SUMS, uint64_t)

static uint64_t pages_of(const struct region *region)
{
    return (region->end - region->start) / PAGE_SIZE_BYTES;
}

static uint64_t octets_for(const struct region *region)
{
    return (sizeof(struct summed) + pages_of(region) * sizeof(page_sum) + PAGE_SIZE_BYTES - 1) & ~(PAGE_SIZE_BYTES - 1);
}

/* What lies behind is zero again. */
static void forget_from(uint64_t offset)
{
    struct table *sums = table(SCRATCH_SUMS);
    if (offset >= sums->used)
        return;
    if (RAW(SYS_madvise, sums->data + offset, sums->used - offset, MADV_DONTNEED) < 0) /* locked */
        zero_octets(sums->data + offset, sums->used - offset);
    sums->used = offset;
}

void shared_pages_begin(bool full)
{
    ARENA->next_summed = PAGE_SIZE_BYTES;
    if (full)
        forget_from(0);
}

void shared_pages_end(void)
{
    forget_from(ARENA->next_summed);
}

bool shared_pages_are_compared(const struct region *region)
{
    if (!(region->protection & 1) || octets_for(region) > ARENA_TABLE_BYTES - ARENA->next_summed ||
        !is_only_inherited(region))
        return false;
    if (!table(SCRATCH_SUMS)->used && RAW(SYS_getrandom, KEY, PAGE_SIZE_BYTES, 0) == PAGE_SIZE_BYTES)
        table(SCRATCH_SUMS)->used = PAGE_SIZE_BYTES;
    return table(SCRATCH_SUMS)->used != 0;
}

static page_sum sum_of(const uint64_t *page)
{
    const uint64_t *key = KEY;
    page_sum one = 0, other = 0;
    for (unsigned i = 0; i < WORDS; i += 4) {
        one += (page_sum)(page[i] + key[i]) * (page[i + 1] + key[i + 1]);
        other += (page_sum)(page[i + 2] + key[i + 2]) * (page[i + 3] + key[i + 3]);
    }
    return (one + other) | 1;
}

/* This process has read each page that has a sum. One that it has lost may have been given back: no mark tells. */
static bool has_all_pages(const struct summed *known)
{
    uint64_t before = table(SECTION_POPULATED)->used;
    bool has_all = pagemap_absent(known->start, known->end);
    const struct run *run = (const struct run *)(table(SECTION_POPULATED)->data + before);
    for (uint64_t left = (table(SECTION_POPULATED)->used - before) / sizeof *run; has_all && left; left--, run++)
        for (uint64_t page = run->start; page < run->end; page += PAGE_SIZE_BYTES)
            has_all &= !known->sums[(page - known->start) / PAGE_SIZE_BYTES];
    table(SECTION_POPULATED)->used = before;
    return has_all;
}

static bool may_be_in_swap(const struct region *region)
{
    struct sysinfo machine;
    char line[24];
    if (RAW(SYS_sysinfo, &machine) == 0 && machine.freeswap == machine.totalswap)
        return false;
    struct writer writer = write_to(line, sizeof line);
    write_text(&writer, "\n");
    write_number(&writer, region->start, 16);
    write_text(&writer, "-");
    const char *its = read_whole("/proc/self/smaps") > 0 ? text_find((char *)table(SCRATCH_TEXT)->data, line) : 0;
    return !its || read_field(its, "Swap:", 10, 0) != 0;
}

/* To read a page that nobody has touched would make it. But mincore does not tell those from pages in swap. */
static void find_all(const struct region *region, struct summed *known, uint8_t *pages, bool is_new)
{
    uint64_t count = pages_of(region);
    bool is_told = RAW(SYS_mincore, region->start, count * PAGE_SIZE_BYTES, pages) == 0 && !may_be_in_swap(region);
    for (uint64_t page = 0; page < count; page++) {
        uint64_t first = page;
        while (page < count && (pages[page] = !is_told || (pages[page] & 1)))
            page++;
        if (is_new && page > first)
            RAW(SYS_madvise, region->start + first * PAGE_SIZE_BYTES, (page - first) * PAGE_SIZE_BYTES,
                MADV_POPULATE_READ);
        if (page < count && known->sums[page])
            known->sums[page] = 0;
    }
}

static bool add_runs(struct summed *known, const uint8_t *pages, uint64_t count)
{
    for (uint64_t page = 0; page < count; page++) {
        uint64_t first = page;
        for (; page < count && (pages[page] || known->sums[page]); page++) {
            uint64_t address = known->start + page * PAGE_SIZE_BYTES;
            page_sum sum = pages[page] ? sum_of((const uint64_t *)address) : 0;
            if (!sum || sum == known->sums[page])
                continue;
            known->sums[page] = sum;
            if (!runs_append(SECTION_DIRTY, address, address + PAGE_SIZE_BYTES))
                return false;
        }
        if (page > first && !runs_append(SECTION_POPULATED, known->start + first * PAGE_SIZE_BYTES,
                                         known->start + page * PAGE_SIZE_BYTES))
            return false;
    }
    return true;
}

bool shared_pages_scan(const struct region *region)
{
    struct table *sums = table(SCRATCH_SUMS);
    struct summed *known = (struct summed *)(sums->data + ARENA->next_summed);
    uint8_t *pages = table(SCRATCH_SORT)->data;
    bool is_new = known->start != region->start || known->end != region->end;
    if (is_new) {
        forget_from(ARENA->next_summed);
        sums->used += octets_for(region);
        known->start = region->start;
        known->end = region->end;
    }
    ARENA->next_summed += octets_for(region);
    if (is_new || !marks_of(region, pages) || !has_all_pages(known))
        find_all(region, known, pages, is_new);
    return add_runs(known, pages, pages_of(region));
}
