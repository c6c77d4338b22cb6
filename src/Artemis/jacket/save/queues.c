/* No call only looks at the messages of a queue: they are taken out, and sent again. */
#define _GNU_SOURCE
#include "queues.h"
#include <fcntl.h>
#include <mqueue.h>
#include "holdings.h"
#include "made_queues.h"
#include "syscalls.h"

static bool refuse(const struct descriptor *queue, const char *why)
{
    blame(queue->fd);
    return fail_with(FAILURE_UNSUPPORTED, "The program has the POSIX message queue ", string_at(queue->path), why);
}

bool queues_adopt(void)
{
    for (uint32_t i = 0; i < COMMON->queue_count; i++) {
        long fd = queue_open(&COMMON->queues[i]);
        if (fd >= 0 && holdings_adopt(fd, -1) < 0)
            return false;
    }
    return true;
}

static bool is_ours(const struct descriptor *queue)
{
    for (uint32_t i = 0; i < COMMON->queue_count; i++)
        if (COMMON->queues[i].inode == queue->inode)
            return true;
    return !queue->links;
}

/* "QSIZE:0  NOTIFY:0  SIGNO:0  NOTIFY_PID:0" */
static bool tells_somebody(long fd)
{
    char text[128] = "";
    RAW(SYS_pread64, fd, text, sizeof text - 1, 0);
    return read_field(text, "NOTIFY:", 10, 0) || read_field(text, "SIGNO:", 10, 0);
}

uint64_t queue_fill(long fd, const uint8_t *messages, uint64_t length)
{
    uint64_t at = 0;
    while (at < length) {
        const struct queued *one = (const struct queued *)(messages + at);
        if (RAW(SYS_mq_timedsend, fd, one + 1, one->length, one->priority, 0) < 0)
            break;
        at += queued_octets(one);
    }
    return at;
}

/* A sender outside has taken their places: a child waits with them until there is room. */
static void send_later(long fd, const uint8_t *messages, uint64_t length)
{
    if (RAW(SYS_fork) != 0)
        return;
    RAW(SYS_dup3, fd, 0, 0);
    RAW(SYS_close_range, 1, ~0u, 0);
    RAW(SYS_fcntl, 0, F_SETFL, 0);
    queue_fill(0, messages, length);
    RAW(SYS_exit_group, 0);
}

static bool save_messages(struct descriptor *queue, long fd, const struct mq_attr *limits)
{
    uint8_t *messages = table(SCRATCH_SCAN)->data;
    uint64_t length = 0;
    for (long i = 0; i < limits->mq_curmsgs; i++) {
        struct queued *one = (struct queued *)(messages + length);
        long got = RAW(SYS_mq_timedreceive, fd, one + 1, limits->mq_msgsize, &one->priority, 0);
        if (got < 0)
            break;
        one->length = (uint32_t)got;
        length += queued_octets(one);
    }
    uint64_t sent = queue_fill(fd, messages, length);
    if (sent < length) {
        send_later(fd, messages + sent, length - sent);
        return refuse(queue, ", to which a process outside the group sends: start that one inside.");
    }
    queue->channel = table(SECTION_CHANNELS)->used;
    queue->channel_length = length;
    void *room = table_add(SECTION_CHANNELS, length);
    if (room)
        copy_octets(room, messages, length);
    return room != 0;
}

bool queue_save(struct descriptor *first)
{
    char path[48];
    struct mq_attr limits;
    if (!is_ours(first))
        return refuse(first, ", made outside the group or by an earlier run: let the group make it (mq_unlink).");
    numbered_path(path, sizeof path, "/proc/self/fd/", (uint64_t)first->fd, "");
    long fd = RAW(SYS_openat, AT_FDCWD, path, O_RDWR | O_NONBLOCK | O_CLOEXEC, 0);
    if (fd < 0)
        return refuse(first, ", which may not be read and written.");
    RAW(SYS_mq_getsetattr, fd, 0, &limits);
    first->values[0] = (uint64_t)limits.mq_maxmsg;
    first->values[1] = (uint64_t)limits.mq_msgsize;
    bool is_saved = tells_somebody(fd) ? refuse(first, ", and waits for it by mq_notify, which cannot be saved.")
                                       : save_messages(first, fd, &limits);
    RAW(SYS_close, fd);
    return is_saved;
}
