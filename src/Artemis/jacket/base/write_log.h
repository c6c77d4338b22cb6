/*
 * The parts of large files that the group has written since the last checkpoint. The server chooses the files, and
 * reads and resets the log while the program is paused. WriteLog.cs has the same layout.
 */
#ifndef CCR_JACKET_WRITE_LOG_H
#define CCR_JACKET_WRITE_LOG_H

#include <stdint.h>
#include "arena.h"

#define WRITE_LOG_VERSION 3
#define WRITE_LOG_OFFSET (3U << 20U) /* in the memory that all jackets share */
#define TRACKED_FILES_MAX 32
#define OPENERS_MAX 28
#define WRITERS_MAX 27
#define HELD_FILES_MAX 256
#define WRITTEN_RANGES_MAX 16384

struct tracked_file {
    uint64_t device;
    uint64_t inode;
    int64_t modified_ns; /* these two: the file's times after the last recorded write */
    int64_t changed_ns;
    uint32_t writes_left; /* after so many, reading the whole file is cheaper */
    uint32_t is_incomplete;
    uint32_t writers;           /* calls that are under way */
    uint32_t mappings_watched;  /* from this checkpoint on */
    uint32_t mappings_reported; /* of those that were watched from the last one on */
    uint32_t unused;
    uint32_t writing_processes; /* that have made a recorded write */
    uint32_t may_be_mapped;     /* by a process whose mappings no hook sees */
    uint32_t opener_count;
    uint32_t openers[OPENERS_MAX]; /* the processes that have opened it */
    uint32_t writer_ids[WRITERS_MAX];
};

struct written_range {
    uint64_t file; /* its index */
    uint64_t start;
    uint64_t end;
};

struct write_log {
    uint32_t version;
    uint32_t file_count;
    uint32_t held_count;
    uint32_t range_count;
    uint64_t reported_at; /* the checkpoint at which mappings were reported, or 0 */
    struct tracked_file files[TRACKED_FILES_MAX];
    struct {
        uint64_t device;
        uint64_t inode;
    } held[HELD_FILES_MAX]; /* closed files that the checkpoints contain, so that they need no undo record */
    struct written_range ranges[WRITTEN_RANGES_MAX];
};

#define WRITE_LOG ((struct write_log *)(table(SCRATCH_COMMON)->data + WRITE_LOG_OFFSET))

#endif
