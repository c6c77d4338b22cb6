/*
 * What waits in a UNIX socket, read without taking it. Sockets that keep messages apart are read message by message. A
 * descriptor that is on its way cannot be saved, nor who has sent a message under a name.
 */
#define _GNU_SOURCE
#include <sys/ioctl.h>
#include <sys/socket.h>
#include "arena.h"
#include "descriptor_kinds.h"
#include "holdings.h"
#include "syscalls.h"
#include "text.h"

#ifndef SO_PEEK_OFF
#define SO_PEEK_OFF 42
#endif
#define LONGEST_MESSAGE (64u << 20)
#define MESSAGES_MOST 65536
#define CONTROL_BYTES 4096

/* One look: the octets go to the buffer; false: it carries what cannot be saved. */
static bool peek(const struct descriptor *descriptor, void *buffer, uint64_t room, long *got)
{
    uint8_t control[CONTROL_BYTES] __attribute__((aligned(8))), sender[ADDRESS_BYTES];
    struct iovec part = {buffer, room};
    struct msghdr message = {.msg_name = sender, .msg_namelen = sizeof sender, .msg_iov = &part, .msg_iovlen = 1,
                             .msg_control = control, .msg_controllen = sizeof control};
    *got = RAW(SYS_recvmsg, descriptor->fd, &message, MSG_PEEK | MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    if (*got < 0)
        return true;
    bool carries = false;
    for (struct cmsghdr *one = CMSG_FIRSTHDR(&message); one; one = CMSG_NXTHDR(&message, one)) {
        if (one->cmsg_level != SOL_SOCKET || one->cmsg_type != SCM_RIGHTS)
            continue;
        carries = true; /* a look makes copies of them here */
        for (uint64_t i = 0; i < (one->cmsg_len - CMSG_LEN(0)) / sizeof(int); i++)
            RAW(SYS_close, ((const int *)CMSG_DATA(one))[i]);
    }
    if (carries)
        return fail_number(FAILURE_PASSING, "A descriptor is on its way through socket ", blame(descriptor->fd),
                           " and was not received yet, which cannot be saved: ask again.");
    if (descriptor->socket_type == SOCK_DGRAM && message.msg_namelen > sizeof(sa_family_t))
        return fail_number(FAILURE_PASSING, "A message with its sender's name waits in socket ", blame(descriptor->fd),
                           ", which cannot be saved: ask again when it is read.");
    return true;
}

static bool stream_save(struct descriptor *descriptor)
{
    int waiting = 0;
    long got;
    if (RAW(SYS_ioctl, descriptor->fd, FIONREAD, &waiting) < 0 || waiting <= 0)
        return true;
    descriptor->channel = table(SECTION_CHANNELS)->used;
    uint8_t *content = table_add(SECTION_CHANNELS, ((uint64_t)waiting + 7) & ~7ull);
    if (!content || !peek(descriptor, content, (uint64_t)waiting, &got))
        return false;
    if (got != waiting)
        return fail_number(FAILURE_SYSTEM, "The content of socket ", blame(descriptor->fd),
                           " could not be copied whole.");
    descriptor->channel_length = (uint64_t)got;
    return true;
}

/* Each behind its length, filled up to 8 octets. */
static bool add_message(struct descriptor *descriptor, const void *octets, uint64_t length)
{
    uint64_t *room = table_add(SECTION_CHANNELS, sizeof length + ((length + 7) & ~7ull));
    if (!room)
        return false;
    *room = length;
    copy_octets(room + 1, octets, length);
    descriptor->channel_length = table(SECTION_CHANNELS)->used - descriptor->channel;
    return true;
}

bool messages_save(struct descriptor *descriptor)
{
    if (descriptor->socket_type == SOCK_STREAM)
        return stream_save(descriptor);
    uint8_t *buffer = table(SCRATCH_CHANNEL)->data;
    int32_t before = -1, from_first = 0;
    uint32_t length = sizeof before;
    long got = 0;
    bool saved = true;
    descriptor->channel = table(SECTION_CHANNELS)->used;
    RAW(SYS_getsockopt, descriptor->fd, SOL_SOCKET, SO_PEEK_OFF, &before, &length);
    RAW(SYS_setsockopt, descriptor->fd, SOL_SOCKET, SO_PEEK_OFF, &from_first, sizeof from_first);
    for (unsigned i = 0; i < MESSAGES_MOST && saved; i++) {
        saved = peek(descriptor, buffer, LONGEST_MESSAGE, &got);
        if (!saved || got < 0 || (got == 0 && descriptor->socket_type != SOCK_DGRAM))
            break;
        saved = add_message(descriptor, buffer, (uint64_t)got);
    }
    RAW(SYS_setsockopt, descriptor->fd, SOL_SOCKET, SO_PEEK_OFF, &before, sizeof before);
    return saved;
}
