/*
 * Reading and writing. With a time limit on a socket the kernel answers EINTR after any handler; and a signal in the
 * middle of a large write, or of a read that waits for all octets, ends it with a part. Neither may show because of a
 * checkpoint. What was transferred already is never transferred again.
 * Without such an interruption a hook here costs two loads and a comparison.
 */
#define _GNU_SOURCE
#include "real.h"
#include "file_writes.h"
#include "syscalls.h"
#include "shared_with_traps.h"
#include "accepting.h"
#include "ccr_guard.h"
#include "notes.h"
#include "outside.h"
#include "process_table.h"
#include "routing.h"
#include "tcp_peers.h"
#include "udp_peers.h"
#include "socket_notes.h"

#include <netinet/in.h>
#include <sys/stat.h>

/* Set once the program gives any socket a time limit: only then is the clock read. */
static bool limits_in_use;

/* Which groups a socket has joined, nobody tells. */
static void note_membership(int level, int name)
{
    bool joins = (level == IPPROTO_IP && (name == IP_ADD_MEMBERSHIP || name == IP_ADD_SOURCE_MEMBERSHIP))
        || (level == IPPROTO_IPV6 && name == IPV6_JOIN_GROUP)
        || ((level == IPPROTO_IP || level == IPPROTO_IPV6)
            && (name == MCAST_JOIN_GROUP || name == MCAST_JOIN_SOURCE_GROUP));
    if (joins)
        hooks_note("the program has joined a multicast group, which a restart cannot bring back");
}

/* The program may turn these off once the socket is bound. */
static void note_bind_option(int descriptor, int level, int name)
{
    if (level == SOL_SOCKET && name == SO_REUSEPORT)
        socket_note(descriptor, NOTE_REUSEPORT);
    if ((level == IPPROTO_IP && (name == IP_FREEBIND || name == IP_TRANSPARENT))
        || (level == IPPROTO_IPV6 && (name == IPV6_FREEBIND || name == IPV6_TRANSPARENT)))
        socket_note(descriptor, NOTE_FREEBIND);
}

void note_socket_option(int descriptor, int level, int name, const void *value, socklen_t octets)
{
    if (jacket_is_on() && value && octets && *(const char *)value)
        note_bind_option(descriptor, level, name);
    note_membership(level, name);
    socket_option_was_set(level, name);
}

HOOK int setsockopt(int descriptor, int level, int name, const void *value, socklen_t octets)
{
    if (level == SOL_SOCKET && (name == SO_RCVTIMEO || name == SO_SNDTIMEO))
        limits_in_use = true;
    int result = real()->setsockopt(descriptor, level, name, value, octets);
    if (result == 0)
        note_socket_option(descriptor, level, name, value, octets);
    return result;
}

/* A call on a channel that is watched: for reading or writing, since when. */
struct transfer {
    struct watch watch;
    int descriptor;
    int option; /* SO_RCVTIMEO, SO_SNDTIMEO */
    struct timespec begun;
};

static inline struct transfer transfer_begin(int descriptor, int option)
{
    struct transfer transfer = {.watch = watch_begin(), .descriptor = descriptor, .option = option};
    if (__builtin_expect(limits_in_use, 0))
        clock_gettime(CLOCK_MONOTONIC, &transfer.begun);
    return transfer;
}

/* The socket's time limit, counted from when the call began. */
static struct deadline limit_of(const struct transfer *transfer)
{
    struct deadline deadline = {0};
    struct timeval limit = {0};
    socklen_t octets = sizeof limit;
    if (!limits_in_use || getsockopt(transfer->descriptor, SOL_SOCKET, transfer->option, &limit, &octets) != 0
        || (!limit.tv_sec && !limit.tv_usec))
        return deadline;
    deadline.limited = true;
    deadline.at.tv_sec = transfer->begun.tv_sec + limit.tv_sec;
    deadline.at.tv_nsec = transfer->begun.tv_nsec + limit.tv_usec * 1000;
    if (deadline.at.tv_nsec >= 1000000000) {
        deadline.at.tv_sec++;
        deadline.at.tv_nsec -= 1000000000;
    }
    return deadline;
}

/* Waits for what is left of the limit; false, with EAGAIN as the kernel says it, when nothing is left. */
static bool wait_within_limit(struct transfer *transfer)
{
    struct deadline deadline = limit_of(transfer);
    struct pollfd entry = {.fd = transfer->descriptor, .events = transfer->option == SO_RCVTIMEO ? POLLIN : POLLOUT};
    int error = errno;
    int ready = 1;
    if (deadline.limited)
        do
            ready = real()->poll(&entry, 1, time_left_ms(&deadline));
        while (again(&transfer->watch, ready));
    if (ready == 0)
        errno = EAGAIN;
    else if (ready > 0)
        errno = error;
    return ready > 0;
}

static bool transfer_again(struct transfer *transfer, ssize_t result)
{
    return again(&transfer->watch, result) && wait_within_limit(transfer);
}

#define TRANSFER(result_type, option, call) \
    struct transfer transfer = transfer_begin(descriptor, option); \
    result_type result; \
    do \
        result = real()->call; \
    while (transfer_again(&transfer, result)); \
    return result

HOOK ssize_t read(int descriptor, void *buffer, size_t octets)
{
    TRANSFER(ssize_t, SO_RCVTIMEO, read(descriptor, buffer, octets));
}

HOOK ssize_t readv(int descriptor, const struct iovec *parts, int count)
{
    TRANSFER(ssize_t, SO_RCVTIMEO, readv(descriptor, parts, count));
}

HOOK int recvmmsg(int descriptor, struct mmsghdr *messages, unsigned count, int flags, struct timespec *timeout)
{
    TRANSFER(int, SO_RCVTIMEO, recvmmsg(descriptor, messages, count, flags, timeout));
}

HOOK int sendmmsg(int descriptor, struct mmsghdr *messages, unsigned count, int flags)
{
    for (unsigned i = 0; messages && i < count; i++) {
        outside_sending(messages[i].msg_hdr.msg_name, messages[i].msg_hdr.msg_namelen);
        udp_sending(descriptor, messages[i].msg_hdr.msg_name, messages[i].msg_hdr.msg_namelen);
    }
    TRANSFER(int, SO_SNDTIMEO, sendmmsg(descriptor, messages, count, flags));
}

static int accept_any(int descriptor, struct sockaddr *address, socklen_t *octets, int flags)
{
    TRANSFER(int, SO_RCVTIMEO, accept4(descriptor, address, octets, flags));
}

HOOK int accept4(int descriptor, struct sockaddr *address, socklen_t *octets, int flags)
{
    socklen_t room = address && octets ? *octets : 0;
    return accepted(accept_any(descriptor, address, octets, flags), descriptor, address, octets, room, flags);
}

HOOK int accept(int descriptor, struct sockaddr *address, socklen_t *octets)
{
    socklen_t room = address && octets ? *octets : 0;
    return accepted(accept_any(descriptor, address, octets, 0), descriptor, address, octets, room, 0);
}

/* A connect that was interrupted goes on in the kernel; the second waits for it. */
static int connect_patiently(bool is_alias, int descriptor, const struct sockaddr *address, socklen_t octets)
{
    if (is_alias) {
        TRANSFER(int, SO_SNDTIMEO, __connect(descriptor, address, octets));
    }
    TRANSFER(int, SO_SNDTIMEO, connect(descriptor, address, octets));
}

/* If it has come about while the program stood, a restart makes the socket connected, with no call that waits. */
static int connect_guarded(bool is_alias, int descriptor, const struct sockaddr *address, socklen_t octets)
{
    struct sockaddr_storage room;
    struct watch watch = watch_begin();
    address = routed(address, octets, &room);
    uint16_t port = tcp_connecting(descriptor, address, octets);
    int result = connect_patiently(is_alias, descriptor, address, octets);
    tcp_connected(descriptor, port);
    udp_bound(descriptor);
    bool is_begun = result == 0 || errno == EINPROGRESS || errno == EINTR;
    if (is_begun && jacket_is_on() && !ccr_guard_allows(descriptor, address, octets)) {
        real()->shutdown(descriptor, SHUT_RDWR);
        errno = EACCES;
        return -1;
    }
    if (result == 0 || errno != EISCONN || jacket_generation() == watch.generation)
        return result;
    errno = watch.error;
    return 0;
}

HOOK int connect(int descriptor, const struct sockaddr *address, socklen_t octets)
{
    return connect_guarded(false, descriptor, address, octets);
}

/* Wrappers of connect call this name. The hook of connect might call such a wrapper again. */
HOOK int __connect(int descriptor, const struct sockaddr *address, socklen_t octets)
{
    return connect_guarded(true, descriptor, address, octets);
}

/* Whether a part is transferred because of a checkpoint only, and the rest may be waited for. */
static bool cut_short(struct transfer *transfer, ssize_t result, size_t octets)
{
    return __builtin_expect(result > 0 && (size_t)result < octets, 0) && only_checkpoint(&transfer->watch);
}

/* A short write is the rule where the descriptor does not block, and means a full disk on a file. */
static bool writes_whole(int descriptor)
{
    int flags = real()->fcntl(descriptor, F_GETFL);
    struct stat status;
    return flags >= 0 && !(flags & O_NONBLOCK) && fstat(descriptor, &status) == 0
        && (S_ISFIFO(status.st_mode) || S_ISSOCK(status.st_mode) || S_ISCHR(status.st_mode));
}

/*
 * Waits until more can be transferred. It is not left to the call itself: that would begin again by itself after a
 * handler of the program, which without the checkpoint would have ended it with the part that was done.
 */
static bool may_go_on(struct transfer *transfer)
{
    struct deadline deadline = limit_of(transfer);
    struct pollfd entry = {.fd = transfer->descriptor, .events = transfer->option == SO_RCVTIMEO ? POLLIN : POLLOUT};
    int ready;
    while ((ready = real()->poll(&entry, 1, time_left_ms(&deadline))) < 0)
        if (errno != EINTR || !only_checkpoint(&transfer->watch))
            return false;
    return ready > 0;
}

/* Adds what one more call has transferred; false: that was not the rest, and no checkpoint's doing. */
static bool add_part(struct transfer *transfer, ssize_t more, size_t octets, ssize_t *done)
{
    if (more <= 0)
        return false;
    *done += more;
    return (size_t)*done == octets || only_checkpoint(&transfer->watch);
}

#define TRANSFER_REST(octets, done, call) \
    do { \
        int error = errno; \
        while ((size_t)done < octets && may_go_on(&transfer) && add_part(&transfer, real()->call, octets, &done)) \
            continue; \
        errno = error; \
    } while (0)

HOOK ssize_t write(int descriptor, const void *buffer, size_t octets)
{
    ssize_t result;
    if (write_tracked((struct write_call){SYS_write, descriptor, buffer, octets, AT_POSITION, 0}, &result))
        return result;
    struct transfer transfer = transfer_begin(descriptor, SO_SNDTIMEO);
    do
        result = real()->write(descriptor, buffer, octets);
    while (transfer_again(&transfer, result));
    if (cut_short(&transfer, result, octets) && writes_whole(descriptor))
        TRANSFER_REST(octets, result, write(descriptor, (const char *)buffer + result, octets - (size_t)result));
    return result;
}

/* The parts that follow a cut one are written by one call each: this happens seldom. */
static ssize_t write_parts(struct transfer transfer, const struct iovec *parts, int count, ssize_t done)
{
    size_t skip = (size_t)done;
    for (int i = 0; i < count; i++) {
        if (skip >= parts[i].iov_len) {
            skip -= parts[i].iov_len;
            continue;
        }
        ssize_t part = (ssize_t)skip;
        const char *octets = parts[i].iov_base;
        TRANSFER_REST(parts[i].iov_len, part,
                      write(transfer.descriptor, octets + part, parts[i].iov_len - (size_t)part));
        done += part - (ssize_t)skip;
        if ((size_t)part < parts[i].iov_len)
            break;
        skip = 0;
    }
    return done;
}

static size_t octets_of(const struct iovec *parts, int count)
{
    size_t octets = 0;
    for (int i = 0; i < count; i++)
        octets += parts[i].iov_len;
    return octets;
}

HOOK ssize_t writev(int descriptor, const struct iovec *parts, int count)
{
    ssize_t result;
    if (write_tracked((struct write_call){SYS_writev, descriptor, parts, (uint64_t)count, AT_POSITION, 0}, &result))
        return result;
    struct transfer transfer = transfer_begin(descriptor, SO_SNDTIMEO);
    do
        result = real()->writev(descriptor, parts, count);
    while (transfer_again(&transfer, result));
    if (result > 0 && jacket_generation() != transfer.watch.generation
        && cut_short(&transfer, result, octets_of(parts, count)) && writes_whole(descriptor))
        return write_parts(transfer, parts, count, result);
    return result;
}

HOOK ssize_t recvfrom(int descriptor, void *buffer, size_t octets, int flags, struct sockaddr *address,
                      socklen_t *address_octets)
{
    struct transfer transfer = transfer_begin(descriptor, SO_RCVTIMEO);
    ssize_t result;
    do
        result = real()->recvfrom(descriptor, buffer, octets, flags, address, address_octets);
    while (transfer_again(&transfer, result));
    if ((flags & (MSG_WAITALL | MSG_PEEK | MSG_DONTWAIT)) == MSG_WAITALL && cut_short(&transfer, result, octets))
        TRANSFER_REST(octets, result, recvfrom(descriptor, (char *)buffer + result, octets - (size_t)result, flags,
                                               NULL, NULL));
    return result;
}

HOOK ssize_t recv(int descriptor, void *buffer, size_t octets, int flags)
{
    return recvfrom(descriptor, buffer, octets, flags, NULL, NULL);
}

static ssize_t receive_message(int descriptor, struct msghdr *message, int flags)
{
    TRANSFER(ssize_t, SO_RCVTIMEO, recvmsg(descriptor, message, flags));
}

HOOK ssize_t recvmsg(int descriptor, struct msghdr *message, int flags)
{
    ssize_t result = receive_message(descriptor, message, flags);
    const struct cmsghdr *control = result >= 0 ? CMSG_FIRSTHDR(message) : NULL;
    if (control && control->cmsg_level == SOL_SOCKET && control->cmsg_type == SCM_RIGHTS &&
        control->cmsg_len >= CMSG_LEN(sizeof(int)))
        process_serves(((const int *)(control + 1))[0], ROLE_WORKER);
    return result;
}

HOOK ssize_t sendto(int descriptor, const void *buffer, size_t octets, int flags, const struct sockaddr *address,
                    socklen_t address_octets)
{
    struct transfer transfer = transfer_begin(descriptor, SO_SNDTIMEO);
    ssize_t result;
    udp_sending(descriptor, address, address_octets);
    do
        result = real()->sendto(descriptor, buffer, octets, flags, address, address_octets);
    while (transfer_again(&transfer, result));
    if (address && result >= 0)
        outside_sending(address, address_octets);
    if (!(flags & MSG_DONTWAIT) && cut_short(&transfer, result, octets) && writes_whole(descriptor))
        TRANSFER_REST(octets, result, sendto(descriptor, (const char *)buffer + result, octets - (size_t)result, flags,
                                             address, address_octets));
    return result;
}

HOOK ssize_t send(int descriptor, const void *buffer, size_t octets, int flags)
{
    return sendto(descriptor, buffer, octets, flags, NULL, 0);
}

HOOK ssize_t sendmsg(int descriptor, const struct msghdr *message, int flags)
{
    struct transfer transfer = transfer_begin(descriptor, SO_SNDTIMEO);
    ssize_t result;
    if (message)
        udp_sending(descriptor, message->msg_name, message->msg_namelen);
    do
        result = real()->sendmsg(descriptor, message, flags);
    while (transfer_again(&transfer, result));
    if (result >= 0 && message->msg_name)
        outside_sending(message->msg_name, message->msg_namelen);
    if (result > 0 && jacket_generation() != transfer.watch.generation && !(flags & MSG_DONTWAIT)
        && cut_short(&transfer, result, octets_of(message->msg_iov, (int)message->msg_iovlen))
        && writes_whole(descriptor))
        return write_parts(transfer, message->msg_iov, (int)message->msg_iovlen, result);
    return result;
}

/* What programs built with _FORTIFY_SOURCE call instead. */
void __chk_fail(void) __attribute__((noreturn));

HOOK ssize_t __read_chk(int descriptor, void *buffer, size_t octets, size_t room)
{
    if (octets > room)
        __chk_fail();
    return read(descriptor, buffer, octets);
}

HOOK ssize_t __recv_chk(int descriptor, void *buffer, size_t octets, size_t room, int flags)
{
    if (octets > room)
        __chk_fail();
    return recv(descriptor, buffer, octets, flags);
}

HOOK ssize_t __recvfrom_chk(int descriptor, void *buffer, size_t octets, size_t room, int flags,
                            struct sockaddr *address, socklen_t *address_octets)
{
    if (octets > room)
        __chk_fail();
    return recvfrom(descriptor, buffer, octets, flags, address, address_octets);
}
