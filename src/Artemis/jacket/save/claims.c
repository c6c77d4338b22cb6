/* Claims stand in the keeper's table, which each checkpoint begins anew, under names that no file can have. */
#include "claims.h"
#include "keeper.h"
#include "known.h"
#include "text.h"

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
bool claim_memory(const struct region *region)
{
    char part[48];
    struct writer writer = write_to(part, sizeof part);
    write_number(&writer, region->file_offset, 16);
    write_text(&writer, "/");
    write_number(&writer, region->end - region->start, 16);
    uint64_t name = known_name(region->device, part);
    keeper_lock();
    bool is_free = known_of(region->inode, name) == KNOWN_NOT;
    if (is_free)
        known_add(region->inode, name, KNOWN_WHOLE);
    keeper_unlock();
    return is_free;
}
