/*
 * What waits in a UNIX socket, read without taking it. A look at a message gives copies of the descriptors that it
 * carries: they are saved like those of any member.
 */
#define _GNU_SOURCE
#include "messages.h"
#include <poll.h>
#include <sys/ioctl.h>
#include "arena.h"
#include "common.h"
#include "descriptor_kinds.h"
#include "holdings.h"
#include "syscalls.h"
#include "text.h"

#ifndef SO_PEEK_OFF
#define SO_PEEK_OFF 42
#endif
#define SCM_PROCESS 4 /* SCM_PIDFD */
#define LONGEST_MESSAGE (64u << 20)
#define MESSAGES_MOST 65536
#define CONTROL_BYTES 4096

/* What one look has shown; the octets are in SCRATCH_CHANNEL. */
struct look {
    long length;
    struct message head;
    int32_t rights[RIGHTS_MOST];
    uint8_t name[ADDRESS_BYTES];
};

static void take_control(struct look *look, const struct cmsghdr *one)
{
    uint64_t octets = one->cmsg_len - CMSG_LEN(0);
    if (one->cmsg_type == SCM_RIGHTS) {
        look->head.rights = (uint32_t)(octets / sizeof(int32_t));
        copy_octets(look->rights, CMSG_DATA(one), octets);
    }
    if (one->cmsg_type == SCM_CREDENTIALS)
        copy_octets(&look->head.from, CMSG_DATA(one), sizeof look->head.from);
    if (one->cmsg_type == SCM_PROCESS)
        RAW(SYS_close, *(const int *)CMSG_DATA(one));
}

/* Behind the room lies an octet that cannot be written. */
static void peek(int64_t fd, uint64_t room, struct look *look)
{
    uint8_t control[CONTROL_BYTES] __attribute__((aligned(8)));
    struct iovec parts[] = {{table(SCRATCH_CHANNEL)->data, room}, {0, 1}};
    struct msghdr message = {.msg_name = look->name, .msg_namelen = sizeof look->name, .msg_iov = parts,
                             .msg_iovlen = 2, .msg_control = control, .msg_controllen = sizeof control};
    look->length = RAW(SYS_recvmsg, fd, &message, MSG_PEEK | MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    look->head = (struct message){.length = (uint32_t)look->length, .sender = -1};
    if (look->length < 0)
        return;
    look->head.name_length = message.msg_namelen > sizeof(sa_family_t) ? message.msg_namelen : 0;
    for (struct cmsghdr *one = CMSG_FIRSTHDR(&message); one; one = CMSG_NXTHDR(&message, one))
        if (one->cmsg_level == SOL_SOCKET)
            take_control(look, one);
}

static void look_from(int64_t fd, int32_t offset)
{
    RAW(SYS_setsockopt, fd, SOL_SOCKET, SO_PEEK_OFF, &offset, sizeof offset);
}

static void close_rights(const struct look *look, uint32_t from)
{
    for (uint32_t i = from; i < look->head.rights; i++)
        RAW(SYS_close, look->rights[i]);
}

static bool add_message(struct descriptor *descriptor, struct look *look, uint64_t *rights)
{
    for (uint32_t i = 0; i < look->head.rights; i++) {
        look->rights[i] = (int32_t)holdings_adopt(look->rights[i], descriptor->fd);
        if (look->rights[i] < 0) {
            close_rights(look, i + 1);
            return false;
        }
    }
    *rights += look->head.rights;
    if (descriptor->socket_type != SOCK_DGRAM)
        look->head.name_length = 0;
    struct message *message = table_add(SECTION_CHANNELS, message_octets(&look->head));
    if (!message)
        return false;
    copy_octets(message, &look->head, sizeof *message);
    uint8_t *name = (uint8_t *)message_name(message);
    copy_octets(message + 1, look->rights, message->rights * sizeof(int32_t));
    copy_octets(name, look->name, message->name_length);
    copy_octets(name + message->name_length, table(SCRATCH_CHANNEL)->data, message->length);
    descriptor->channel_length = table(SECTION_CHANNELS)->used - descriptor->channel;
    return true;
}

/*
 * A look at a stream ends behind the first piece with descriptors. The reader gets them with the first octet of that
 * piece, and a look that cannot write the last one ends before it.
 */
static void peek_piece(int64_t fd, int32_t offset, struct look *look)
{
    look_from(fd, offset);
    peek(fd, LONGEST_MESSAGE, look);
    if (!look->head.rights)
        return;
    close_rights(look, 0);
    look_from(fd, offset);
    peek(fd, (uint64_t)look->length - 1, look);
    if (look->length > 0)
        return;
    look_from(fd, offset);
    peek(fd, LONGEST_MESSAGE, look);
}

static bool not_whole(const struct descriptor *descriptor, uint32_t code)
{
    return fail_number(code, "The content of socket ", blame(descriptor->fd), " could not be copied whole.");
}

static bool stream_save(struct descriptor *descriptor, int32_t waiting, uint64_t *rights)
{
    struct look look;
    for (int32_t offset = 0; offset < waiting; offset += (int32_t)look.length) {
        peek_piece(descriptor->fd, offset, &look);
        if (look.length <= 0)
            return not_whole(descriptor, FAILURE_SYSTEM);
        if (!add_message(descriptor, &look, rights))
            return false;
    }
    return true;
}

/* Without the module unix_diag, descriptor->shut does not show that the peer has shut down or closed. poll does. */
static bool is_shut_for_reading(int64_t fd)
{
    struct pollfd state = {.fd = (int)fd, .events = POLLRDHUP};
    return RAW(SYS_poll, &state, 1, 0) == 1 && (state.revents & POLLRDHUP);
}

/*
 * The kernel shows an empty message always while it is the first, and behind others only once: then nothing is known
 * about the socket until it is empty. The end of a connection looks like one, too.
 */
static bool each_save(struct descriptor *descriptor, int64_t waiting, uint64_t *rights)
{
    struct look look;
    uint8_t *hides = &COMMON->hides_messages[descriptor->inode % SOCKETS_KNOWN];
    bool may_end = descriptor->socket_type != SOCK_DGRAM && is_shut_for_reading(descriptor->fd);
    look_from(descriptor->fd, -1);
    for (unsigned i = 0; i < MESSAGES_MOST; i++, waiting -= look.length) {
        peek(descriptor->fd, LONGEST_MESSAGE, &look);
        if (look.length < 0 || (may_end && !look.length && !look.head.rights && waiting <= 0)) {
            *hides &= i > 0;
            break;
        }
        if (!add_message(descriptor, &look, rights))
            return false;
        if (i == 0 && *hides)
            return fail_number(FAILURE_PASSING, "An empty message may wait in socket ", blame(descriptor->fd),
                               ", which can be saved only once: try again when all are read.");
        if (i == 0)
            look_from(descriptor->fd, (int32_t)look.length);
        *hides |= i > 0 && !look.length;
    }
    return true;
}

static bool tcp_save(struct descriptor *descriptor, int waiting)
{
    descriptor->channel_length = (uint64_t)waiting;
    uint8_t *content = table_add(SECTION_CHANNELS, ((uint64_t)waiting + 7) & ~7ull);
    return content && (!waiting || RAW(SYS_recvfrom, descriptor->fd, content, waiting, MSG_PEEK | MSG_DONTWAIT, 0, 0) ==
                                       waiting || not_whole(descriptor, FAILURE_SYSTEM));
}

bool messages_save(struct descriptor *descriptor)
{
    int32_t waiting = 0, before = -1;
    uint64_t rights = 0, carried = descriptor->values[1];
    descriptor->channel = table(SECTION_CHANNELS)->used;
    RAW(SYS_ioctl, descriptor->fd, FIONREAD, &waiting);
    if (descriptor->domain != AF_UNIX)
        return tcp_save(descriptor, waiting);
    if (descriptor->socket_type == SOCK_STREAM && !waiting)
        return true;
    if (carried && !is_in_cut())
        return false;
    RAW(SYS_getsockopt, descriptor->fd, SOL_SOCKET, SO_PEEK_OFF, &before, &(uint32_t){sizeof before});
    bool is_saved = descriptor->socket_type == SOCK_STREAM ? stream_save(descriptor, waiting, &rights)
                                                           : each_save(descriptor, waiting, &rights);
    look_from(descriptor->fd, before);
    return is_saved && (rights >= carried || not_whole(descriptor, FAILURE_PASSING));
}

static bool has_sent(const struct descriptor *one, const struct message *message)
{
    return one->domain == AF_UNIX && one->socket_type == SOCK_DGRAM && one->same_as < 0 &&
           one->address_length == message->name_length &&
           same_octets(one->address, message_name(message), message->name_length);
}

/* One end of a pair takes nothing from others any more. */
static bool sender_resolve(const struct descriptor *box, struct message *message)
{
    const struct descriptor *all = TABLE_AT(SECTION_DESCRIPTORS, struct descriptor);
    for (uint64_t i = 0; i < TABLE_COUNT_OF(SECTION_DESCRIPTORS, struct descriptor); i++)
        if (has_sent(&all[i], message) &&
            (box->type == DESCRIPTOR_PAIR ? all[i].fd == box->peer : box->type == DESCRIPTOR_SOCKET)) {
            message->sender = (int32_t)all[i].fd;
            return true;
        }
    return fail_number(FAILURE_PASSING, "A message waits in socket ", blame(box->fd), " whose sender has a name, and "
                       "is closed or outside the group, which cannot be saved: try again when it is read.");
}

bool senders_resolve(void)
{
    const struct descriptor *all = TABLE_AT(SECTION_DESCRIPTORS, struct descriptor);
    for (uint64_t i = 0; i < TABLE_COUNT_OF(SECTION_DESCRIPTORS, struct descriptor); i++) {
        bool is_box = all[i].domain == AF_UNIX && all[i].socket_type == SOCK_DGRAM && all[i].same_as < 0;
        for (uint64_t at = 0; is_box && at < all[i].channel_length;) {
            struct message *message = (struct message *)(table(SECTION_CHANNELS)->data + all[i].channel + at);
            if (message->name_length && !sender_resolve(&all[i], message))
                return false;
            at += message_octets(message);
        }
    }
    return true;
}
