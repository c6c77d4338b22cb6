/*
 * Process 1 reads each end as the kernel has it (TCP_REPAIR), which it may in the group's own network. No part is given
 * packets meanwhile, from before the first one looks until the last one has: so nothing counts as acknowledged here
 * that the other end has not saved, and what was on its way is sent again after a restart.
 */
#define _GNU_SOURCE
#include "tcp_lookup.h"
#include "far_connections.h"
#include <linux/sockios.h>
#include <poll.h>
#include <sys/ioctl.h>
#include "arena.h"
#include "common.h"
#include "descriptor_kinds.h"
#include "holdings.h"
#include "syscalls.h"
#include "tcp_buffers.h"
#include "tcp_queues.h"

#define ANSWER_BYTES (1 << 20)
#define LAST_WORDS_MOST (1 << 20)  /* a new connection surely takes so much back */

bool has_parts_network(void)
{
    char path[GROUP_PATH_BYTES];
    in_group_folder(path, COMMON_FOLDER PARTS_NETWORK_FILE);
    return ARENA_OWNER == 1 && RAW(SYS_access, path, 0) == 0;
}

static bool is_far(struct endpoint own, struct endpoint peer)
{
    return is_of_parts(peer) && !is_within_machine(own, peer);
}

bool leads_to_other_part(const struct descriptor *socket)
{
    return is_far(endpoint_of(socket->address), endpoint_of(socket->peer_address)) && has_parts_network();
}

/* Adds a queue to SECTION_CHANNELS, and answers how long it is; *end is the sequence number behind it. */
static long add_queue(int64_t fd, int queue, uint64_t room, uint32_t *end)
{
    struct table *channels = table(SECTION_CHANNELS);
    uint64_t before = channels->used;
    void *octets = table_add(SECTION_CHANNELS, room);
    long got = octets ? repair_peek(fd, queue, octets, room, end) : -ENOMEM;
    channels->used = before + (got > 0 ? (uint64_t)got : 0);
    return got;
}

/*
 * A FIN that has come is not made again: the socket is shut for reading instead, and the unread octets move up by its
 * number. One that was queued has a number, and no octet.
 */
static bool read_queues(int64_t fd, struct far_connection *saved)
{
    uint32_t fin = (saved->flags & FAR_HAS_SHUT) != 0, waiting = socket_count(fd, SIOCOUTQNSD);
    uint32_t queued = socket_count(fd, SIOCOUTQ), received_to = 0, written_to = 0;
    saved->unread = socket_count(fd, SIOCINQ);
    long unread = add_queue(fd, TCP_RECV_QUEUE, saved->unread, &received_to);
    long written = add_queue(fd, TCP_SEND_QUEUE, queued ? queued + SEGMENT_MOST : 0, &written_to);
    saved->flags |= fin && !waiting ? FAR_HAS_SENT_END : 0;
    saved->unsent = waiting ? waiting - fin : 0;
    saved->sent = (uint32_t)written - saved->unsent;
    saved->unread_from = received_to - saved->unread;
    saved->sent_from = written_to - fin - (uint32_t)written;
    return unread == saved->unread && written >= 0 && written + fin >= queued && socket_count(fd, SIOCINQ) == unread;
}

static bool read_in_repair(int64_t fd, struct far_connection *saved)
{
    uint32_t reuse;
    if (!repair_begin(fd, &reuse))
        return false;
    saved->segment_octets = socket_get(fd, IPPROTO_TCP, TCP_MAXSEG);
    bool is_read = read_queues(fd, saved) &&
                   RAW(SYS_getsockopt, fd, IPPROTO_TCP, TCP_REPAIR_WINDOW, &saved->window,
                       &(uint32_t){sizeof saved->window}) == 0;
    repair_end(fd, reuse);
    return is_read || fail_number(FAILURE_PASSING, "TCP socket ", blame(fd), " changed while it was read: try again.");
}

/* One that was never made is a socket that may call again. Of any other only what is unread counts, as at home. */
static bool closed_one_save(struct descriptor *socket, const struct tcp_info *info)
{
    uint32_t unread = socket_count(socket->fd, SIOCINQ);
    if (!info->tcpi_bytes_acked && !info->tcpi_bytes_received) {
        socket->type = DESCRIPTOR_SOCKET;
        zero_octets(socket->address, sizeof socket->address);
        return true;
    }
    if (unread > LAST_WORDS_MOST)
        return fail_number(FAILURE_PASSING, "TCP socket ", blame(socket->fd),
                           " is closed with more to read than a checkpoint keeps: try again when it has caught up.");
    union ip_address there = ip_address_in(socket->address);
    there.four.sin_port = ip_address_in(socket->peer_address).four.sin_port;
    copy_octets(socket->peer_address, &there, sizeof there);
    socket->type = DESCRIPTOR_CONNECTION;
    socket->shut = 2;
    return messages_save(socket);
}

static uint32_t flags_of(enum tcp_states state, short events)
{
    bool has_shut = state & (SENDS_ITS_END | FIN_WAIT2);
    return (state == SYN_SENT ? FAR_CALLS : 0) | (has_shut ? FAR_HAS_SHUT : 0) |
           (events & POLLRDHUP ? FAR_HAS_GOT_END : 0);
}

bool far_connection_save(struct descriptor *socket)
{
    struct tcp_info info = tcp_info_of(socket->fd);
    enum tcp_states state = 1U << info.tcpi_state;
    struct pollfd seen = {.fd = (int)socket->fd, .events = POLLPRI | POLLRDHUP};
    RAW(SYS_poll, &seen, 1, 0);
    socket->reuse_address = socket_get(socket->fd, SOL_SOCKET, SO_REUSEADDR);
    socket_options_save(socket);
    if (state == CLOSED)
        return closed_one_save(socket, &info);
    if ((seen.revents & POLLPRI) || state == SYN_RECV)
        return fail_number(FAILURE_PASSING, "TCP socket ", blame(socket->fd),
                           " has urgent data from another part, or is being connected from there: try again.");
    socket->type = DESCRIPTOR_CONNECTION;
    socket->peer = PEER_FAR;
    socket->channel = table(SECTION_CHANNELS)->used;
    struct far_connection *saved = table_add(SECTION_CHANNELS, sizeof *saved);
    if (!saved)
        return false;
    *saved = (struct far_connection){
        .flags = flags_of(state, seen.revents), .options = info.tcpi_options,
        .scales = info.tcpi_snd_wscale | (uint32_t)info.tcpi_rcv_wscale << 16,
        .receive_buffer = socket_get(socket->fd, SOL_SOCKET, SO_RCVBUF),
        .send_buffer = socket_get(socket->fd, SOL_SOCKET, SO_SNDBUF)};
    return (saved->flags & FAR_CALLS) ||
           (read_in_repair(socket->fd, saved) && table_add(SECTION_CHANNELS, -table(SECTION_CHANNELS)->used & 7));
}

static bool refuse_unheld(const struct inet_diag_msg *end)
{
    bool is_closed = (1U << end->idiag_state) & SENDS_ITS_END;
    return fail_number(FAILURE_PASSING, "A connection with another part, at port ",
                       __builtin_bswap16(end->id.idiag_sport),
                       is_closed ? ", was closed before all had arrived there: try again when that has read it."
                                 : ", has not been accepted yet: try again.");
}

static bool all_are_held(long netlink)
{
    long got;
    while ((got = RAW(SYS_recvfrom, netlink, table(SCRATCH_CHANNEL)->data, ANSWER_BYTES, MSG_DONTWAIT, 0, 0)) > 0)
        for (struct nlmsghdr *head = TABLE_AT(SCRATCH_CHANNEL, struct nlmsghdr); NLMSG_OK(head, got);
             head = NLMSG_NEXT(head, got)) {
            const struct inet_diag_msg *one = NLMSG_DATA(head);
            if (head->nlmsg_type == SOCK_DIAG_BY_FAMILY && !one->idiag_inode &&
                is_far(endpoint_from(one->idiag_family, one->id.idiag_src, 0),
                       endpoint_from(one->idiag_family, one->id.idiag_dst, 0)))
                return refuse_unheld(one);
        }
    return true;
}

/* One that was closed, and whose last octet is acknowledged, is not missed. */
bool far_ends_are_held(void)
{
    if (!has_parts_network())
        return true;
    struct tcp_lookup question = {
        {.nlmsg_len = sizeof question, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
        {.sdiag_protocol = IPPROTO_TCP, .idiag_states = ESTABLISHED | SYN_RECV | CLOSE_WAIT | SENDS_ITS_END}};
    long netlink = RAW(SYS_socket, AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    bool are_held = true;
    for (int turn = 0; turn < 2 && are_held; turn++) {
        question.request.sdiag_family = turn ? AF_INET6 : AF_INET;
        are_held = RAW(SYS_write, netlink, &question, sizeof question) > 0
                       ? all_are_held(netlink)
                       : fail(FAILURE_SYSTEM, "The kernel does not tell of the connections with other parts.");
    }
    RAW(SYS_close, netlink);
    return are_held;
}
