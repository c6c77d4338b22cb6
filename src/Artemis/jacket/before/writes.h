/* Records the program's writes to the files of the write log. */
#ifndef CCR_JACKET_WRITES_H
#define CCR_JACKET_WRITES_H

#include <stdbool.h>
#include <stdint.h>
#include "change.h"
#include "write_log.h"

#define AT_POSITION (-1)

/* One call that changes the content of a tracked file. No checkpoint comes between its begin and its end. */
struct logged_write {
    struct change change;
    struct tracked_file *file; /* null: the call gets no record */
    int descriptor;
    int64_t position, size; /* before the call */
};

/* False: the file is not tracked, and writes_end must not follow. */
bool writes_begin(struct logged_write *logged, int descriptor);
/* The range that the call has changed. Negative bytes: it has failed, or the range is unknown. */
void writes_end(struct logged_write *logged, int64_t offset, int64_t bytes);

/* Before a write that is not logged. It may take long, so this process never logs for that file again. */
void writes_bypassed(int descriptor);
/* The same for all files: the process has code whose writes nothing sees. */
void writes_bypassed_everywhere(void);
bool writes_are_seen(void);
/* Calls writes_bypassed if this system call writes. It reads up to three arguments. */
void writes_before_call(int number, const long *arguments);

/* The argument that names the descriptor to which a system call may write, or -1. */
int writes_target_argument(int number);
/* Whether a request of ioctl replaces a file's content. */
bool writes_is_clone(uint32_t request);

/* Adds this process to a list of the log, once. False: the list is full. Call it under the keeper's lock. */
bool writes_count_process(uint32_t *ids, uint32_t *count, uint32_t count_max);

/* Null if the file is not tracked. */
struct tracked_file *writes_file(uint64_t device, uint64_t inode);
struct tracked_file *writes_file_of(int descriptor);

/* Call it under the keeper's lock. */
void writes_add(struct tracked_file *file, uint64_t start, uint64_t end);

/* Whether the checkpoints contain this closed file. */
bool writes_is_held(uint64_t device, uint64_t inode);

#endif
