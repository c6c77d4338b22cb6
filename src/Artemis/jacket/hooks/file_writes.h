/* What the hooks of all calls that write have in common. */
#ifndef CCR_JACKET_FILE_WRITES_H
#define CCR_JACKET_FILE_WRITES_H

#include <stdbool.h>
#include <sys/types.h>
#include "writes.h"

/* A system call of the write family. */
struct write_call {
    long number;
    int descriptor;
    const void *data;
    uint64_t count;
    int64_t offset; /* or AT_POSITION */
    int flags;
};

/* Makes the call if its file is tracked, with the result and errno of the C library. False: the caller makes it. */
bool write_tracked(struct write_call call, ssize_t *result);

#endif
