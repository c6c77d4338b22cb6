/*
 * The files that this process has locked through an open file (flock, F_OFD_SETLK). A mapping keeps such a lock after
 * the descriptor is closed. Only /proc/locks shows it then, which is too slow to read at every checkpoint.
 */
#ifndef CCR_JACKET_LOCKED_FILES_H
#define CCR_JACKET_LOCKED_FILES_H

#include <stdbool.h>
#include <stdint.h>

enum mapped_lock { MAPPED_UNKNOWN, MAPPED_NONE, MAPPED_SHARED, MAPPED_EXCLUSIVE, MAPPED_RANGE };

struct locked_file {
    uint64_t device, inode;
    uint64_t mapped_at; /* the region for which the state was found */
    uint32_t pid;
    int32_t fd;
    enum mapped_lock state;
    bool has_ranges;
};

void locked_file_note(int fd, bool is_range);
/* NULL if this process has not locked it. */
struct locked_file *locked_file_of(uint64_t device, uint64_t inode);
/* What /proc/locks shows for a file: a flock of this process, or with pid 0 of any in the group. */
enum mapped_lock listed_lock(uint64_t inode, uint32_t pid);

#endif
