/* Gives the restored mappings the attributes that save/advice.c has read. */
#define _GNU_SOURCE
#include <sys/mman.h>
#include <sys/prctl.h>
#include "end_restart.h"
#include "plan.h"
#include "restore_steps.h"
#include "syscalls.h"
#include "text.h"

/* SYS_mseal, PR_SET_VMA and PR_SET_VMA_ANON_NAME. The headers may be older. */
enum { CALL_MSEAL = 462, SET_VMA = 0x53564d41, SET_VMA_NAME = 0 };
enum { NAME_BYTES = 96 };

/* This kernel may lack a hint. But a child must never get memory that the program keeps from it. */
static void advise(const struct region *region)
{
    static const struct {
        uint32_t kind;
        int advice;
    } all[] = {
        {REGION_WIPED_IN_CHILD, MADV_WIPEONFORK}, {REGION_NOT_IN_CHILD, MADV_DONTFORK}, {REGION_MERGED, MADV_MERGEABLE},
        {REGION_NOT_DUMPED, MADV_DONTDUMP}, {REGION_HUGE, MADV_HUGEPAGE}, {REGION_NEVER_HUGE, MADV_NOHUGEPAGE},
        {REGION_SEQUENTIAL, MADV_SEQUENTIAL}, {REGION_RANDOM, MADV_RANDOM},
    };
    for (unsigned i = 0; i < sizeof all / sizeof *all; i++)
        if ((region->kind & all[i].kind) &&
            RAW(SYS_madvise, region->start, region->end - region->start, all[i].advice) < 0 &&
            (all[i].kind & (REGION_WIPED_IN_CHILD | REGION_NOT_IN_CHILD)))
            end_restart("a memory region cannot get MADV_WIPEONFORK or MADV_DONTFORK back", region->start);
}

/* The memory map shows a name as "[anon:NAME]" or "[anon_shmem:NAME]". */
static void set_name(const struct region *region)
{
    const char *shown = plan_string(region->path);
    if (!text_starts(shown, "[anon:") && !text_starts(shown, "[anon_shmem:"))
        return;
    while (*shown++ != ':')
        continue;
    char name[NAME_BYTES];
    unsigned length = 0;
    for (; length < NAME_BYTES - 1 && shown[length] && shown[length] != ']'; length++)
        name[length] = shown[length];
    name[length] = 0;
    RAW(SYS_prctl, SET_VMA, SET_VMA_NAME, region->start, region->end - region->start, name);
}

void restore_attributes(void)
{
    const struct region *region = PLAN_AT(SECTION_REGIONS, struct region);
    for (const struct region *end = region + PLAN_COUNT(SECTION_REGIONS, struct region); region < end; region++) {
        uint64_t length = region->end - region->start;
        advise(region);
        set_name(region);
        if (region->kind & REGION_LOCKED_ON_FAULT)
            RAW(SYS_mlock2, region->start, length, MLOCK_ONFAULT);
        else if (region->kind & REGION_LOCKED)
            RAW(SYS_mlock, region->start, length);
        if (region->kind & REGION_SEALED)
            RAW(CALL_MSEAL, region->start, length, 0);
    }
}
