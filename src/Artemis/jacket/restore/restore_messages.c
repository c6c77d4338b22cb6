#define _GNU_SOURCE
#include "restore_messages.h"
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include "common.h"
#include "descriptor_kinds.h"
#include "end_restart.h"
#include "messages.h"
#include "passing.h"
#include "plan.h"
#include "restore_channels.h"
#include "restore_numbers.h"
#include "syscalls.h"
#include "unaccepted.h"

#define DESCRIPTORS PLAN_AT(SECTION_DESCRIPTORS, struct descriptor)
#define FOR_EACH(one) \
    for (const struct descriptor *one = DESCRIPTORS, *end = one + PLAN_COUNT(SECTION_DESCRIPTORS, struct descriptor); \
         one < end; one++) \
        if (one->same_as < 0)
#define OTHER_END(descriptor) TABLE_AT(SCRATCH_ENDS, int64_t)[(descriptor) - DESCRIPTORS]

long make_with_other_end(const struct descriptor *descriptor, int type)
{
    int ends[2];
    long made = RAW(SYS_socketpair, AF_UNIX, type | SOCK_CLOEXEC, 0, ends);
    if (made < 0)
        return made;
    if (!descriptor->channel_length && descriptor->type != DESCRIPTOR_OF_PROCESS) {
        RAW(SYS_close, ends[1]);
        return ends[0];
    }
    OTHER_END(descriptor) = put_aside(ends[1]);
    return OTHER_END(descriptor) < 0 ? OTHER_END(descriptor) : ends[0];
}

long make_lost_socket(const struct descriptor *descriptor)
{
    long fd = make_with_other_end(descriptor, (int)descriptor->socket_type);
    if (fd >= 0 && descriptor->socket_type == SOCK_DGRAM)
        bind_again(fd, descriptor);
    return fd;
}

static uint64_t add_control(uint8_t *control, uint64_t used, int type, const void *octets, uint64_t length)
{
    struct cmsghdr head = {CMSG_LEN(length), SOL_SOCKET, type};
    copy_octets(control + used, &head, sizeof head);
    copy_octets(control + used + sizeof head, octets, length);
    return used + CMSG_SPACE(length);
}

/* A sender that has ended since cannot be named. */
static bool send_one(long from, struct msghdr to, const struct message *message)
{
    uint8_t control[CMSG_SPACE(RIGHTS_MOST * sizeof(int32_t)) + CMSG_SPACE(sizeof(struct ucred))];
    struct iovec part = {(void *)(message_name(message) + message->name_length), message->length};
    uint64_t rights = message->rights * sizeof(int32_t);
    uint64_t plain = rights ? add_control(control, 0, SCM_RIGHTS, message + 1, rights) : 0;
    to.msg_iov = &part;
    to.msg_iovlen = 1;
    to.msg_control = control;
    to.msg_controllen = add_control(control, plain, SCM_CREDENTIALS, &message->from, sizeof message->from);
    if (message->from.pid && RAW(SYS_sendmsg, from, &to, MSG_DONTWAIT | MSG_NOSIGNAL) == message->length)
        return true;
    to.msg_controllen = plain;
    return RAW(SYS_sendmsg, from, &to, MSG_DONTWAIT | MSG_NOSIGNAL) == message->length;
}

/* The same octets in other pieces may need more room than they had, and nobody reads yet. */
static bool send_with_room(long from, struct msghdr to, const struct message *message)
{
    uint32_t doubled = 0, length = sizeof doubled, most = INT32_MAX / 2;
    RAW(SYS_getsockopt, from, SOL_SOCKET, SO_SNDBUF, &doubled, &length);
    RAW(SYS_setsockopt, from, SOL_SOCKET, SO_SNDBUF, &most, sizeof most);
    bool is_sent = send_one(from, to, message);
    RAW(SYS_setsockopt, from, SOL_SOCKET, SO_SNDBUF, &(uint32_t){doubled / 2}, sizeof doubled);
    return is_sent;
}

/* To one of the program's by where that is; who else is not there any more, the program finds out as ever. */
static void connect_box(const struct descriptor *box)
{
    uint8_t address[ADDRESS_BYTES];
    uint32_t length = box->peer_length;
    long file = -1;
    copy_octets(address, box->peer_address, sizeof address);
    FOR_EACH(peer)
        if (peer->device == box->device && peer->inode == box->values[0])
            file = address_of(peer, plan_string(0), address, &length);
    RAW(SYS_connect, box->fd, address, length);
    RAW(SYS_close, file);
}

/* One that is connected takes more from its peer than others may send it, and nothing from those. */
static bool send_to_box(const struct descriptor *box, const struct message *message)
{
    uint8_t address[ADDRESS_BYTES];
    struct msghdr to = {.msg_name = address};
    if (message->sender >= 0 && box->peer_length && descriptor_of(message->sender)->inode == box->values[0])
        connect_box(box);
    long file = address_of(box, plan_string(0), address, &to.msg_namelen);
    long nameless = message->sender < 0 ? RAW(SYS_socket, AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;
    bool is_sent = send_with_room(message->sender < 0 ? nameless : message->sender, to, message);
    RAW(SYS_close, nameless);
    RAW(SYS_close, file);
    return is_sent;
}

static void fill(const struct descriptor *socket)
{
    long from = socket->type == DESCRIPTOR_PAIR ? socket->peer : OTHER_END(socket);
    for (uint64_t at = 0; at < socket->channel_length;) {
        const struct message *message = (const void *)(PLAN_AT(SECTION_CHANNELS, uint8_t) + socket->channel + at);
        if (!(socket->type == DESCRIPTOR_SOCKET ? send_to_box(socket, message)
                                                : send_with_room(from, (struct msghdr){0}, message)))
            end_restart("a socket does not take back a message that waited in it", (uint64_t)socket->fd);
        at += message_octets(message);
    }
    if (socket->type == DESCRIPTOR_LOST_SOCKET)
        RAW(SYS_close, from);
}

static void let_wait(const struct descriptor *listener)
{
    const int64_t *waiting = (const void *)(PLAN_AT(SECTION_CHANNELS, uint8_t) + listener->channel);
    struct stat file;
    for (uint64_t i = 0; i < listener->channel_length / sizeof *waiting; i++) {
        long holder = connected_to(listener, plan_string(0));
        if (holder < 0 || !pass_descriptor(holder, waiting[i]))
            end_restart("a socket does not take back a connection that waited at it", (uint64_t)listener->fd);
        RAW(SYS_close, holder);
    }
    if (RAW(SYS_fstat, listener->fd, &file) == 0)
        COMMON->accepts_by_hook[file.st_ino % SOCKETS_KNOWN] = listener->values[2] != 0;
}

static long open_pidfd(const struct descriptor *descriptor, long process)
{
    return RAW(SYS_pidfd_open, process, descriptor->flags & (O_NONBLOCK | O_EXCL)); /* PIDFD_NONBLOCK, PIDFD_THREAD */
}

/* All files of an ended process fail alike, so any one will do. */
static long open_any_file_of(const struct descriptor *descriptor, long process)
{
    char path[48];
    numbered_path(path, sizeof path, "/proc/", (uint64_t)process, S_ISDIR(descriptor->mode) ? "" : "/stat");
    return RAW(SYS_openat, AT_FDCWD, path, (descriptor->flags & O_PATH) | O_CLOEXEC, 0);
}

/* For a process or thread that has ended, a child that exits at once stands in. */
static long open_of_ended(const struct descriptor *descriptor, bool as_pidfd)
{
    long child = RAW(SYS_clone, 0, 0, 0, 0, 0);
    if (child == 0)
        RAW(SYS_exit_group, 0);
    if (child < 0)
        return child;
    long fd = as_pidfd ? open_pidfd(descriptor, child) : open_any_file_of(descriptor, child);
    RAW(SYS_wait4, child, 0, __WALL, 0);
    return fd;
}

/* The members have inherited a socket in its place. */
static void open_of_process(const struct descriptor *descriptor)
{
    const char *path = plan_string(descriptor->path);
    bool has_ended = is_pidfd(path) ? !descriptor->values[0] : descriptor->values[0] != 0;
    long fd = has_ended ? open_of_ended(descriptor, is_pidfd(path))
        : is_pidfd(path) ? open_pidfd(descriptor, (long)descriptor->values[0])
        : RAW(SYS_openat, AT_FDCWD, path, (descriptor->flags & ~(uint32_t)O_CREAT) | O_CLOEXEC, 0);
    if (fd < 0 || !pass_descriptor(OTHER_END(descriptor), fd))
        end_restart_file(path, " cannot be opened again", fd < 0 ? fd : 0);
    RAW(SYS_lseek, fd, descriptor->position, SEEK_SET);
    place_descriptor(fd, descriptor);
}

void restore_messages(void)
{
    FOR_EACH(one)
        if (one->type == DESCRIPTOR_OF_PROCESS)
            open_of_process(one);
    FOR_EACH(one) {
        if (one->domain == AF_UNIX && one->type == DESCRIPTOR_LISTENER)
            let_wait(one);
        else if (one->domain == AF_UNIX && one->channel_length)
            fill(one);
    }
    FOR_EACH(one) {
        if (one->domain == AF_UNIX && one->type == DESCRIPTOR_SOCKET && one->peer_length)
            connect_box(one);
        if (one->shut && (one->domain == AF_UNIX || one->type == DESCRIPTOR_SOCKET))
            RAW(SYS_shutdown, one->fd, one->shut == 3 ? SHUT_RDWR : one->shut == 2 ? SHUT_WR : SHUT_RD);
    }
}
