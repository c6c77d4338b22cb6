/*
 * Options of sockets: without its time limit a restored socket would wait for ever, without TCP_NODELAY a server would
 * answer late. Sizes of buffers are given back only where the program had set them: the kernel tells the double.
 * The table of docs/artemis/supported-programs.md names those that make a checkpoint refused.
 */
#define _GNU_SOURCE
#include "socket_options.h"
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include "arena.h"
#include "descriptors.h"
#include "endpoints.h"
#include "plan.h"
#include "socket_notes.h"
#include "syscalls.h"
#include "text.h"

#define SEND_BUFFER_SET 1u
#define RECEIVE_BUFFER_SET 2u
#define NOT_READ 0x80000001u /* a restart leaves the option at its default */

/* Numbers that headers at hand may not have: of asm-generic/socket.h, linux/in.h, linux/in6.h and linux/tcp.h. */
enum {
    BUFFERS_SET = 72, BIND_TO_INDEX = 62, TIMESTAMPS_NS = 35, TIMESTAMPING = 37, OVERFLOWS = 40, NO_CHECKSUM = 11,
    BUSY_POLL = 46, ZERO_COPY = 60, PASS_SECURITY = 34, PREFER_BUSY_POLL = 69, PASS_PIDFD = 76,
    IPV4_MULTICAST_ALL = 49, IPV4_UNICAST_IF = 50, IPV4_FRAGMENT_SIZE = 25, IPV4_CHECKSUM = 23, IPV4_PORT_LATE = 24,
    IPV4_PORT_RANGE = 51, IPV6_MIN_HOPS = 73, IPV6_ORIGINAL = 74, IPV6_TRANSPARENT_TOO = 75, IPV6_OF_INTERFACE = 76,
    IPV6_FREE_BIND = 78, IPV6_ALL_MULTICAST = 29, IPV6_PREFERENCES = 72, IPV6_FLOW_LABEL = 70, IPV6_FLOW_INFO = 11,
    TCP_LOW_WATER = 25, TCP_FAST_CONNECT = 30, TCP_QUEUE_TOLD = 36, TCP_SAVES_SYN = 27, TCP_THIN = 16,
};

static const struct option {
    int level;
    int name;
} table_of_options[] = {
    {SOL_SOCKET, BUFFERS_SET}, {SOL_SOCKET, SO_SNDBUF}, {SOL_SOCKET, SO_RCVBUF}, {SOL_SOCKET, SO_KEEPALIVE},
    {SOL_SOCKET, SO_BROADCAST}, {SOL_SOCKET, SO_OOBINLINE}, {SOL_SOCKET, SO_DONTROUTE}, {SOL_SOCKET, SO_PASSCRED},
    {SOL_SOCKET, SO_RCVLOWAT}, {SOL_SOCKET, SO_TIMESTAMP}, {SOL_SOCKET, SO_MARK},
    {SOL_SOCKET, BIND_TO_INDEX}, {SOL_SOCKET, TIMESTAMPS_NS}, {SOL_SOCKET, TIMESTAMPING}, {SOL_SOCKET, OVERFLOWS},
    {SOL_SOCKET, NO_CHECKSUM}, {SOL_SOCKET, BUSY_POLL}, {SOL_SOCKET, ZERO_COPY}, {SOL_SOCKET, PASS_SECURITY},
    {SOL_SOCKET, PREFER_BUSY_POLL}, {SOL_SOCKET, PASS_PIDFD},
    {IPPROTO_IP, IP_TOS}, {IPPROTO_IP, IP_TTL}, {IPPROTO_IP, IP_PKTINFO}, {IPPROTO_IP, IP_RECVERR},
    {IPPROTO_IP, IP_RECVTTL}, {IPPROTO_IP, IP_RECVTOS}, {IPPROTO_IP, IP_RECVOPTS}, {IPPROTO_IP, IP_RETOPTS},
    {IPPROTO_IP, IP_MTU_DISCOVER}, {IPPROTO_IP, IP_MULTICAST_TTL}, {IPPROTO_IP, IP_MULTICAST_IF},
    {IPPROTO_IP, IP_MULTICAST_LOOP},
    {IPPROTO_IP, IPV4_MULTICAST_ALL}, {IPPROTO_IP, IPV4_UNICAST_IF}, {IPPROTO_IP, IP_FREEBIND},
    {IPPROTO_IP, IP_TRANSPARENT}, {IPPROTO_IP, IP_MINTTL}, {IPPROTO_IP, IPV4_CHECKSUM}, {IPPROTO_IP, IPV4_PORT_LATE},
    {IPPROTO_IP, IP_RECVORIGDSTADDR}, {IPPROTO_IP, IPV4_FRAGMENT_SIZE}, {IPPROTO_IP, IPV4_PORT_RANGE},
    {IPPROTO_IPV6, IPV6_UNICAST_HOPS}, {IPPROTO_IPV6, IPV6_MULTICAST_HOPS}, {IPPROTO_IPV6, IPV6_MULTICAST_LOOP},
    {IPPROTO_IPV6, IPV6_MULTICAST_IF}, {IPPROTO_IPV6, IPV6_RECVPKTINFO}, {IPPROTO_IPV6, IPV6_RECVHOPLIMIT},
    {IPPROTO_IPV6, IPV6_RECVTCLASS}, {IPPROTO_IPV6, IPV6_TCLASS}, {IPPROTO_IPV6, IPV6_RECVERR},
    {IPPROTO_IPV6, IPV6_MTU_DISCOVER}, {IPPROTO_IPV6, IPV6_DONTFRAG}, {IPPROTO_IPV6, IPV6_FREE_BIND},
    {IPPROTO_IPV6, IPV6_TRANSPARENT_TOO}, {IPPROTO_IPV6, IPV6_ORIGINAL}, {IPPROTO_IPV6, IPV6_MIN_HOPS},
    {IPPROTO_IPV6, IPV6_OF_INTERFACE}, {IPPROTO_IPV6, IPV6_ALL_MULTICAST}, {IPPROTO_IPV6, IPV6_PREFERENCES},
    {IPPROTO_IPV6, IPV6_FLOW_LABEL}, {IPPROTO_IPV6, IPV6_FLOW_INFO},
    {IPPROTO_TCP, TCP_NODELAY}, {IPPROTO_TCP, TCP_KEEPIDLE}, {IPPROTO_TCP, TCP_KEEPINTVL}, {IPPROTO_TCP, TCP_KEEPCNT},
    {IPPROTO_TCP, TCP_DEFER_ACCEPT}, {IPPROTO_TCP, TCP_USER_TIMEOUT}, {IPPROTO_TCP, TCP_FASTOPEN},
    {IPPROTO_TCP, TCP_CORK}, {IPPROTO_TCP, TCP_MAXSEG}, {IPPROTO_TCP, TCP_QUICKACK}, {IPPROTO_TCP, TCP_SYNCNT},
    {IPPROTO_TCP, TCP_LINGER2}, {IPPROTO_TCP, TCP_LOW_WATER}, {IPPROTO_TCP, TCP_FAST_CONNECT},
    {IPPROTO_TCP, TCP_QUEUE_TOLD}, {IPPROTO_TCP, TCP_SAVES_SYN}, {IPPROTO_TCP, TCP_THIN},
    {SOL_SOCKET, SO_PRIORITY}, /* IP_TOS sets it too */
};

enum { INDEX_BUFFERS, INDEX_SEND_BUFFER, INDEX_RECEIVE_BUFFER, INDEX_FIRST_PLAIN,
       OPTIONS = sizeof table_of_options / sizeof *table_of_options };
_Static_assert(OPTIONS <= SOCKET_NUMBERS, "there are more options than room for them");

/* Others would answer too, at the price of a system call for each socket and option. */
static bool concerns(const struct option *option, const struct descriptor *descriptor)
{
    switch (option->level) {
    case SOL_SOCKET:
        return true;
    case IPPROTO_IP:
        return descriptor->domain == AF_INET || descriptor->domain == AF_INET6;
    case IPPROTO_IPV6:
        return descriptor->domain == AF_INET6;
    default:
        return descriptor->socket_type == SOCK_STREAM && descriptor->protocol == IPPROTO_TCP;
    }
}

static void get(int64_t fd, int level, int name, void *value, uint32_t octets)
{
    RAW(SYS_getsockopt, fd, level, name, value, &octets);
}

static void set(int64_t fd, int level, int name, const void *value, uint32_t octets)
{
    RAW(SYS_setsockopt, fd, level, name, value, octets);
}

void socket_options_save(struct descriptor *descriptor)
{
    int64_t fd = descriptor->fd;
    struct socket_options *options = &descriptor->options;
    /* With many clients at a door, reading every option of each connection would be half of the pause. */
    bool skips_inert = descriptor->type == DESCRIPTOR_CONNECTION && descriptor->peer == PEER_DOOR &&
                       !ARENA->in_group && !has_set_inert_option();
    for (int i = 0; i < OPTIONS; i++) {
        const struct option *option = &table_of_options[i];
        if (skips_inert && !option_acts_at_door(option->level, option->name))
            options->numbers[i] = NOT_READ;
        else if (concerns(option, descriptor))
            get(fd, option->level, option->name, &options->numbers[i], sizeof(uint32_t));
    }
    get(fd, SOL_SOCKET, SO_LINGER, options->linger, sizeof options->linger);
    get(fd, SOL_SOCKET, SO_RCVTIMEO, options->receive_limit, sizeof options->receive_limit);
    get(fd, SOL_SOCKET, SO_SNDTIMEO, options->send_limit, sizeof options->send_limit);
    if (descriptor->protocol == IPPROTO_TCP)
        get(fd, IPPROTO_TCP, TCP_CONGESTION, options->congestion, sizeof options->congestion);
}

uint32_t saved_send_buffer(const struct descriptor *descriptor)
{
    return descriptor->options.numbers[INDEX_SEND_BUFFER];
}

static void give_buffer(int64_t fd, int name, uint32_t doubled)
{
    uint32_t octets = doubled / 2;
    set(fd, SOL_SOCKET, name, &octets, sizeof octets);
}

static void give_plain(int64_t fd, const struct descriptor *descriptor, int i)
{
    const struct option *option = &table_of_options[i];
    uint32_t now = 0, wanted = descriptor->options.numbers[i];
    if (wanted == NOT_READ || !concerns(option, descriptor))
        return;
    get(fd, option->level, option->name, &now, sizeof now);
    if (now != wanted)
        set(fd, option->level, option->name, &wanted, sizeof wanted);
}

static void give(const struct descriptor *descriptor)
{
    int64_t fd = descriptor->fd;
    const struct socket_options *options = &descriptor->options;
    if (options->numbers[INDEX_BUFFERS] & SEND_BUFFER_SET)
        give_buffer(fd, SO_SNDBUF, options->numbers[INDEX_SEND_BUFFER]);
    if (options->numbers[INDEX_BUFFERS] & RECEIVE_BUFFER_SET)
        give_buffer(fd, SO_RCVBUF, options->numbers[INDEX_RECEIVE_BUFFER]);
    for (int i = INDEX_FIRST_PLAIN; i < OPTIONS; i++)
        give_plain(fd, descriptor, i);
    if (descriptor->type == DESCRIPTOR_LISTENER || descriptor->type == DESCRIPTOR_SOCKET) { /* all are bound now */
        set(fd, SOL_SOCKET, SO_REUSEADDR, &descriptor->reuse_address, sizeof descriptor->reuse_address);
        set(fd, SOL_SOCKET, SO_REUSEPORT, &descriptor->reuse_port, sizeof descriptor->reuse_port);
    }
    set(fd, SOL_SOCKET, SO_LINGER, options->linger, sizeof options->linger);
    set(fd, SOL_SOCKET, SO_RCVTIMEO, options->receive_limit, sizeof options->receive_limit);
    set(fd, SOL_SOCKET, SO_SNDTIMEO, options->send_limit, sizeof options->send_limit);
    if (options->congestion[0])
        set(fd, IPPROTO_TCP, TCP_CONGESTION, options->congestion, (uint32_t)text_length(options->congestion));
}

void socket_options_before_bind(int64_t fd, const struct descriptor *descriptor)
{
    for (int i = INDEX_FIRST_PLAIN; i < OPTIONS; i++) {
        const struct option *option = &table_of_options[i];
        if ((option->level == SOL_SOCKET && option->name == BIND_TO_INDEX) ||
            (option->level == IPPROTO_IP && (option->name == IP_FREEBIND || option->name == IP_TRANSPARENT)) ||
            (option->level == IPPROTO_IPV6 && (option->name == IPV6_FREE_BIND || option->name == IPV6_TRANSPARENT_TOO)))
            give_plain(fd, descriptor, i);
    }
}

static void give_notes(const struct descriptor *descriptor)
{
    const struct socket_alias *alias = &descriptor->alias;
    uint8_t own[IP_ADDRESS_BYTES] = {0}, peer[IP_ADDRESS_BYTES] = {0};
    if (descriptor->notes)
        socket_note(descriptor->fd, descriptor->notes);
    if (!alias->length)
        return;
    RAW(SYS_getsockname, descriptor->fd, own, &(uint32_t){sizeof own});
    RAW(SYS_getpeername, descriptor->fd, peer, &(uint32_t){sizeof peer});
    if (!same_octets(own, alias->own, alias->length) || !same_octets(peer, alias->peer, alias->length))
        socket_alias_add(descriptor->fd, alias);
}

void socket_options_restore(void)
{
    const struct descriptor *all = PLAN_AT(SECTION_DESCRIPTORS, struct descriptor);
    for (uint64_t i = 0; i < PLAN_COUNT(SECTION_DESCRIPTORS, struct descriptor); i++)
        if (all[i].socket_type && all[i].same_as < 0 &&
            (all[i].type != DESCRIPTOR_LOST_SOCKET || all[i].domain == AF_UNIX))
            give(&all[i]);
    for (uint64_t i = 0; i < PLAN_COUNT(SECTION_DESCRIPTORS, struct descriptor); i++)
        give_notes(&all[i]);
}
