#define _GNU_SOURCE
#include "made_queues.h"
#include <fcntl.h>
#include <sys/stat.h>
#include "syscalls.h"

long queue_open(struct made_queue *queue)
{
    struct stat file;
    long fd = queue->inode ? RAW(SYS_mq_open, queue->name, O_RDONLY | O_CLOEXEC, 0, 0) : -ENOENT;
    if (fd >= 0 && RAW(SYS_fstat, fd, &file) == 0 && file.st_ino == queue->inode)
        return fd;
    RAW(SYS_close, fd);
    queue->inode = 0;
    return -ENOENT;
}

/* When all places are taken, those are free whose names are gone. */
static struct made_queue *place_for(const char *name)
{
    for (uint32_t i = 0; i < COMMON->queue_count; i++)
        if (!COMMON->queues[i].inode || text_equal(COMMON->queues[i].name, name))
            return &COMMON->queues[i];
    if (COMMON->queue_count < QUEUES_MOST)
        return &COMMON->queues[COMMON->queue_count++];
    for (uint32_t i = 0; i < QUEUES_MOST; i++)
        if (RAW(SYS_mq_open, COMMON->queues[i].name, O_ACCMODE, 0, 0) == -ENOENT) /* no such mode: nothing is opened */
            return &COMMON->queues[i];
    return 0;
}

void queue_note(long fd, const char *name)
{
    struct stat file;
    struct made_queue *queue = place_for(name);
    if (!queue || RAW(SYS_fstat, fd, &file) < 0)
        return;
    struct writer writer = write_to(queue->name, sizeof queue->name);
    write_text(&writer, name);
    queue->inode = file.st_ino;
    COMMON->needs_cut = 1;
}
