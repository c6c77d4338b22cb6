/*
 * TCP connections within the program. Those that lead outside come back at their end, as after a crash of the other
 * side; here the other side could not have crashed alone. An ordinary user can look at what has arrived, but not at
 * what waits to be sent or accepted: while there is any such, there is no checkpoint. Of a connection to the group's
 * door nothing is kept but its addresses and options.
 */
#define _GNU_SOURCE
#include "tcp_lookup.h"
#include <linux/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include "arena.h"
#include "common.h"
#include "descriptor_kinds.h"
#include "endpoints.h"
#include "far_connections.h"
#include "holdings.h"
#include "syscalls.h"
#include "wire.h"

#define UNREAD_MOST (1 << 20) /* a new connection surely takes so much back */
#define ANSWER_BYTES (1 << 20)

/* As bits; the C library's header does not go together with the kernel's. */
enum state {
    FIN_WAIT1 = 1 << 4, FIN_WAIT2 = 1 << 5, CLOSED = 1 << 7, CLOSE_WAIT = 1 << 8, LAST_ACK = 1 << 9, CLOSING = 1 << 11,
    TIME_WAIT = 1 << 6,
    SENDS_ITS_END = FIN_WAIT1 | LAST_ACK | CLOSING,
    HAS_SHUT = SENDS_ITS_END | FIN_WAIT2 | CLOSED,
    HAS_GOT_END = CLOSE_WAIT | LAST_ACK | CLOSING | CLOSED,
};

/* SCRATCH_SORT: the TCP sockets by their own port, then by the peer's, which is 0 for a listener. */
struct by_ports {
    uint64_t ports;
    struct descriptor *socket;
};

static struct tcp_info info_of(const struct descriptor *socket)
{
    struct tcp_info info = {0};
    RAW(SYS_getsockopt, socket->fd, IPPROTO_TCP, TCP_INFO, &info, &(uint32_t){sizeof info});
    return info;
}

static bool is_in(const struct tcp_info *info, enum state states)
{
    return (1u << info->tcpi_state) & states;
}

static bool not_now(const struct descriptor *socket, const char *why)
{
    return fail_number(FAILURE_PASSING, "TCP socket ", blame(socket->fd), why);
}

static struct descriptor *socket_at(struct endpoint own, struct endpoint peer)
{
    const struct by_ports *all = TABLE_AT(SCRATCH_SORT, struct by_ports);
    uint64_t ports = (uint64_t)own.port << 16 | peer.port, count = TABLE_COUNT_OF(SCRATCH_SORT, struct by_ports);
    uint64_t low = 0;
    for (uint64_t high = count, middle; low < high;)
        if (all[middle = (low + high) / 2].ports < ports)
            low = middle + 1;
        else
            high = middle;
    for (; low < count && all[low].ports == ports; low++) {
        struct endpoint its = endpoint_of(all[low].socket->address);
        if ((same_host(its, own) || is_any_host(its)) &&
            (!peer.port || same_host(endpoint_of(all[low].socket->peer_address), peer)))
            return all[low].socket;
    }
    return 0;
}

/* Negative where the group has no network of its own. */
static long open_lookups(void)
{
    return COMMON->has_own_network ? RAW(SYS_socket, AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG) : -1;
}

/* An end in the group's own network that somebody holds who is no member. */
static bool is_doors(long lookups, struct endpoint own, struct endpoint peer)
{
    struct tcp_lookup lookup = tcp_lookup_of(own, peer);
    struct {
        struct nlmsghdr head;
        struct inet_diag_msg found;
    } answer;
    if (lookups < 0 || socket_at(own, peer) || RAW(SYS_write, lookups, &lookup, sizeof lookup) < 0)
        return false;
    return tcp_found_in(&answer.head, RAW(SYS_read, lookups, &answer, sizeof answer)) && answer.found.idiag_inode;
}

static bool finds_unheld(long netlink, long lookups)
{
    long got;
    while ((got = RAW(SYS_recvfrom, netlink, table(SCRATCH_CHANNEL)->data, ANSWER_BYTES, MSG_DONTWAIT, 0, 0)) > 0)
        for (struct nlmsghdr *head = TABLE_AT(SCRATCH_CHANNEL, struct nlmsghdr); NLMSG_OK(head, got);
             head = NLMSG_NEXT(head, got)) {
            const struct inet_diag_msg *one = NLMSG_DATA(head);
            if (head->nlmsg_type != SOCK_DIAG_BY_FAMILY || one->idiag_inode)
                continue;
            struct endpoint own = endpoint_from(one->idiag_family, one->id.idiag_src, one->id.idiag_sport);
            struct endpoint peer = endpoint_from(one->idiag_family, one->id.idiag_dst, one->id.idiag_dport);
            if (is_within_machine(own, peer) && !is_doors(lookups, peer, own))
                return true;
        }
    return false;
}

/* An end within this machine that no process has: closed, or not accepted yet. Those that the door has called do not
 * count: it calls again. The kernel walks its whole table for each family that it is asked for. */
static bool has_unheld_end(long lookups, uint8_t family, uint16_t port, enum state states)
{
    struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 request;
    } question = {
        {.nlmsg_len = sizeof question, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
        {.sdiag_family = family, .sdiag_protocol = IPPROTO_TCP, .idiag_states = states, .id = {.idiag_sport = port}}};
    long netlink = RAW(SYS_socket, AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    bool is_found = RAW(SYS_write, netlink, &question, sizeof question) > 0 && finds_unheld(netlink, lookups);
    RAW(SYS_close, netlink);
    return is_found;
}

bool port_lingers(uint16_t port)
{
    const enum state states = TIME_WAIT | FIN_WAIT2 | SENDS_ITS_END;
    return has_unheld_end(-1, AF_INET, port, states) || has_unheld_end(-1, AF_INET6, port, states);
}

/* An end that its process has closed, with something that has not arrived yet. */
static bool is_closed_and_sends(struct endpoint own, struct endpoint peer)
{
    struct tcp_lookup lookup = tcp_lookup_of(own, peer);
    struct {
        struct nlmsghdr head;
        struct inet_diag_msg found;
    } answer;
    long netlink = RAW(SYS_socket, AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    bool is_found = RAW(SYS_write, netlink, &lookup, sizeof lookup) > 0 &&
                    tcp_found_in(&answer.head, RAW(SYS_read, netlink, &answer, sizeof answer));
    RAW(SYS_close, netlink);
    return is_found && !answer.found.idiag_inode && ((1u << answer.found.idiag_state) & SENDS_ITS_END);
}

static bool has_all_arrived(const struct tcp_info *here, const struct descriptor *peer)
{
    struct tcp_info there = info_of(peer);
    return is_in(here, HAS_GOT_END) ||
           (!there.tcpi_notsent_bytes && there.tcpi_bytes_sent - there.tcpi_bytes_retrans == here->tcpi_bytes_received);
}

static void door_connection_save(struct descriptor *socket)
{
    struct tcp_info info = info_of(socket);
    socket->type = DESCRIPTOR_CONNECTION;
    socket->peer = PEER_DOOR;
    socket->shut = is_in(&info, HAS_SHUT) ? 2 : 0;
    socket_options_save(socket);
}

static bool connection_save(struct descriptor *socket)
{
    static const char is_behind[] = " of the program has more to read than a checkpoint can see: try again when it has "
                                    "caught up, or use a UNIX socket.";
    struct endpoint own = endpoint_of(socket->address), other = endpoint_of(socket->peer_address);
    const struct descriptor *peer = socket_at(other, own);
    if (peer && socket_at(own, other) != socket)
        return not_now(socket, " of the program has the ports of an earlier one that is still open: close that.");
    if (!peer && !is_within_machine(own, other))
        return true;
    struct tcp_info info = info_of(socket);
    int unread = 0;
    RAW(SYS_ioctl, socket->fd, FIONREAD, &unread);
    if (!peer && !is_in(&info, HAS_GOT_END)) {
        if (socket_at(other, (struct endpoint){0}))
            return not_now(socket, " leads to the program itself, which has not accepted it yet: try again.");
        return !unread || !is_closed_and_sends(other, own) || not_now(socket, is_behind);
    }
    struct pollfd urgent = {.fd = (int)socket->fd, .events = POLLPRI};
    RAW(SYS_poll, &urgent, 1, 0);
    if (unread > UNREAD_MOST || (urgent.revents & POLLPRI) || (peer && !has_all_arrived(&info, peer)))
        return not_now(socket, is_behind);
    if (peer == socket)
        return not_now(socket, " of the program is its own peer, which cannot be saved: close it.");
    socket->type = DESCRIPTOR_CONNECTION;
    socket->peer = peer ? (int32_t)peer->fd : -1;
    socket->shut = is_in(&info, HAS_SHUT) ? 2 : 0;
    /* Else what a kill leaves of it keeps the restart from its ports for a minute. */
    if (peer)
        RAW(SYS_setsockopt, socket->fd, SOL_SOCKET, SO_REUSEADDR, &(uint32_t){1}, sizeof(uint32_t));
    socket_options_save(socket);
    return messages_save(socket);
}

/* A member may have connected, sent and closed. A listener tells as "unacked" how many wait. */
static bool listener_may_be_saved(const struct descriptor *socket, long lookups)
{
    return !(ARENA->in_group || (ARENA->asked.flags & PREPARE_DOOR)) || !info_of(socket).tcpi_unacked ||
           !has_unheld_end(lookups, (uint8_t)socket->domain, endpoint_of(socket->address).port, CLOSE_WAIT) ||
           not_now(socket, " of the program has not accepted a connection yet that may be its own: try again.");
}

static bool tcp_socket_save(struct descriptor *socket, long lookups)
{
    if (socket->type == DESCRIPTOR_LISTENER)
        return listener_may_be_saved(socket, lookups);
    if (leads_to_other_part(socket))
        return far_connection_save(socket);
    if (!is_doors(lookups, endpoint_of(socket->peer_address), endpoint_of(socket->address)))
        return connection_save(socket);
    door_connection_save(socket);
    return true;
}

bool own_connections_save(void)
{
    struct descriptor *one = TABLE_AT(SECTION_DESCRIPTORS, struct descriptor);
    struct by_ports *all = TABLE_AT(SCRATCH_SORT, struct by_ports);
    uint64_t count = 0;
    for (uint64_t left = TABLE_COUNT_OF(SECTION_DESCRIPTORS, struct descriptor); left; left--, one++)
        if (one->same_as < 0 && one->protocol == IPPROTO_TCP &&
            (one->type == DESCRIPTOR_LISTENER || one->type == DESCRIPTOR_LOST_SOCKET))
            all[count++] = (struct by_ports){
                (uint64_t)endpoint_of(one->address).port << 16 | endpoint_of(one->peer_address).port, one};
    table(SCRATCH_SORT)->used = count * sizeof *all;
    sort_by_keys(all, count, sizeof *all, 1);
    long lookups = count ? open_lookups() : -1;
    bool is_saved = far_ends_are_held();
    for (uint64_t i = 0; is_saved && i < count; i++)
        is_saved = tcp_socket_save(all[i].socket, lookups);
    RAW(SYS_close, lookups);
    return is_saved;
}
