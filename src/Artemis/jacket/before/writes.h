/* Records the program's writes to the files of the write log. */
#ifndef CCR_JACKET_WRITES_H
#define CCR_JACKET_WRITES_H

#include <stdbool.h>
#include <stdint.h>
#include "write_log.h"

#define AT_POSITION (-1)

/* A system call of the write family. */
struct write_call {
    long number;
    int descriptor;
    const void *data;
    uint64_t count;
    int64_t offset; /* or AT_POSITION */
    int flags;
};

/* A cheap test to make before writes_try. */
bool writes_may_record(const struct write_call *call);

/* Makes the call if it can be recorded, and gives the kernel's result. False: the caller has to make it. */
bool writes_try(const struct write_call *call, long *result);

/* Null if the file is not tracked. */
struct tracked_file *writes_file(uint64_t device, uint64_t inode);
struct tracked_file *writes_file_of(int descriptor);

/* Call it under the keeper's lock. */
void writes_add(struct tracked_file *file, uint64_t start, uint64_t end);

/* Whether the checkpoints contain this closed file. */
bool writes_is_held(uint64_t device, uint64_t inode);

#endif
