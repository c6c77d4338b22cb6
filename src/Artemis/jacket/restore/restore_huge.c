/*
 * Memory that will be filled to the last page is made of huge pages first. The kernel then makes, clears and maps 2 MiB
 * at a time and not 4 KiB, which is most of what a restart of a large program waits for. Nothing of it stays in the
 * program's memory map, and a write after the next checkpoint still counts as one page's.
 */
#define _GNU_SOURCE
#include <sys/mman.h>
#include "arena.h"
#include "plan.h"
#include "restore_steps.h"
#include "syscalls.h"
#include "text.h"

#define HUGE (2ull << 20)
#ifndef MADV_COLLAPSE
#define MADV_COLLAPSE 25 /* since kernel 6.1 */
#endif

/* The call itself would go past what the machine's owner has set. */
static bool is_allowed(void)
{
    return read_whole("/sys/kernel/mm/transparent_hugepage/enabled") > 0 &&
           !text_find((const char *)table(SCRATCH_TEXT)->data, "[never]");
}

static uint64_t later(uint64_t left, uint64_t right)
{
    return left > right ? left : right;
}

static uint64_t sooner(uint64_t left, uint64_t right)
{
    return left < right ? left : right;
}

/* Each huge page needs one page that is there. Where the kernel cannot make it, ordinary pages do. */
static void make_huge(uint64_t start, uint64_t end)
{
    start = (start + HUGE - 1) & ~(HUGE - 1);
    end &= ~(HUGE - 1);
    for (uint64_t at = start; at < end; at += HUGE)
        *(volatile char *)at = 0;
    if (start < end)
        RAW(SYS_madvise, start, end - start, MADV_COLLAPSE);
}

static bool is_ordinary(const struct region *region)
{
    uint32_t special = REGION_SHARED | REGION_STACK | REGION_DELETED | REGION_NEVER_HUGE;
    return (region->kind & (REGION_ANONYMOUS | special)) == REGION_ANONYMOUS;
}

void restore_make_huge_pages(void)
{
    const struct region *region = PLAN_AT(SECTION_REGIONS, struct region);
    const struct region *last = region + PLAN_COUNT(SECTION_REGIONS, struct region);
    const struct extent *extents = PLAN_AT(SECTION_EXTENTS, struct extent);
    uint64_t count = PLAN_COUNT(SECTION_EXTENTS, struct extent);
    if (!is_allowed())
        return;
    for (uint64_t i = 0; i < count;) {
        uint64_t start = extents[i].address, end = start;
        for (; i < count && extents[i].address == end; i++)
            end += extents[i].length;
        for (; region < last && region->start < end; region++) {
            if (region->end > start && is_ordinary(region))
                make_huge(later(start, region->start), sooner(end, region->end));
            if (region->end > end)
                break;
        }
    }
}
