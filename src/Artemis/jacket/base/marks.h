/* What the members of a group tell each other about their writes to shared memory: see save/shared_marks.c. */
#ifndef CCR_JACKET_MARKS_H
#define CCR_JACKET_MARKS_H

#include <stdint.h>

#define WATCHERS_MOST 4096
#define MARKED_RUNS_MOST 32768

/* From one cut to the next. */
struct marks {
    uint32_t watchers_count, runs_count; /* above their limits: something is missing */
    struct {
        uint64_t inode;
        uint64_t told; /* the last cut up to which it has told all that was written through it */
    } watchers[WATCHERS_MOST]; /* one for each mapping in each process */
    struct marked_run {
        uint64_t inode;
        uint32_t first_page, end_page; /* within the memory, wherever that is mapped */
    } runs[MARKED_RUNS_MOST];
};

#endif
