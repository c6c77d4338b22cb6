/* Claims stand in the keeper's table, which each checkpoint begins anew, under names that no file can have. */
#include "claims.h"
#include "common.h"
#include "keeper.h"
#include "known.h"
#include "syscalls.h"
#include "sysv_objects.h"
#include "text.h"

#define PATIENCE_NS 50000000

bool is_file_claimed(uint64_t device, uint64_t inode)
{
    return known_of(inode, known_name(device, "/file")) != KNOWN_NOT;
}

bool claim_file(uint64_t device, uint64_t inode)
{
    known_add(inode, known_name(device, "/file"), KNOWN_WHOLE);
    return is_file_claimed(device, inode) ||
           fail(FAILURE_UNSUPPORTED, "The program's processes have too many files open for writing: close some.");
}

/* Parts that only overlap are saved twice, with the same content. */
static uint64_t name_of_part(const struct region *region)
{
    char part[48];
    struct writer writer = write_to(part, sizeof part);
    write_number(&writer, region->file_offset, 16);
    write_text(&writer, "/");
    write_number(&writer, region->end - region->start, 16);
    return known_name(region->device, part);
}

/* False: somebody has claimed it before. */
static bool claim(uint64_t number, uint64_t name)
{
    keeper_lock();
    bool is_free = known_of(number, name) == KNOWN_NOT;
    if (is_free)
        known_add(number, name, KNOWN_WHOLE);
    keeper_unlock();
    return is_free;
}

/* So its pages keep their addresses in the store, and only one slab has to be large. Nothing else depends on it. */
static void let_last_owners_go_first(void)
{
    for (uint32_t left; (left = COMMON->claiming_first) != 0;)
        if (common_wait(&COMMON->claiming_first, left, PATIENCE_NS))
            COMMON->claiming_first = 0;
}

/* A parent lives longer, as a rule, and the next owner has to give all pages again. */
static void let_parent_go_first(void)
{
    uint64_t parent = (uint64_t)RAW(SYS_getppid);
    for (uint32_t done = COMMON->claimers_done; parent > 1 && !known_of(parent, known_name(0, "/done"));
         done = COMMON->claimers_done)
        if (common_wait(&COMMON->claimers_done, done, PATIENCE_NS))
            return;
}

bool claim_memory(void)
{
    const uint32_t shared = REGION_SHARED | REGION_ANONYMOUS;
    bool goes_first = ARENA->has_claimed;
    struct region *region = TABLE_AT(SECTION_REGIONS, struct region);
    ARENA->has_claimed = 0;
    for (uint64_t left = TABLE_COUNT_OF(SECTION_REGIONS, struct region); left; left--, region++) {
        if ((region->kind & REGION_SYSTEM_V) && !sysv_find(SYSV_MEMORY, (int)region->inode - 1))
            return fail(FAILURE_UNSUPPORTED, "The program has got System V shared memory past the C library.");
        if (!ARENA->in_group || (region->kind & (shared | REGION_ELSEWHERE)) != shared || region->capture ||
            !(region->protection & 1))
            continue;
        if (!goes_first)
            let_last_owners_go_first();
        if (!goes_first && !known_of(region->inode, name_of_part(region)))
            let_parent_go_first();
        if (claim(region->inode, name_of_part(region)))
            ARENA->has_claimed = 1;
        else
            region->kind |= REGION_ELSEWHERE;
    }
    if (goes_first && COMMON->claiming_first && __atomic_sub_fetch(&COMMON->claiming_first, 1, __ATOMIC_SEQ_CST) == 0)
        common_wake(&COMMON->claiming_first);
    if (ARENA->in_group) {
        claim(ARENA_OWNER, known_name(0, "/done"));
        __atomic_add_fetch(&COMMON->claimers_done, 1, __ATOMIC_SEQ_CST);
        common_wake(&COMMON->claimers_done);
    }
    return true;
}
