/*
 * TCP connections within the program. Those that lead outside come back at their end, as after a crash of the other
 * side; here the other side could not have crashed alone. In the group's own network all data in flight is saved
 * (tcp_queues.h, tcp_clients.h). In the machine's network only what has arrived can be seen: while anything waits to be
 * sent or accepted, there is no checkpoint. Of a connection to the group's door only addresses and options are kept.
 */
#define _GNU_SOURCE
#include "tcp_lookup.h"
#include <linux/sockios.h>
#include <poll.h>
#include <sys/ioctl.h>
#include "arena.h"
#include "common.h"
#include "descriptor_kinds.h"
#include "endpoints.h"
#include "far_connections.h"
#include "holdings.h"
#include "syscalls.h"
#include "tcp_buffers.h"
#include "tcp_clients.h"
#include "tcp_queues.h"
#include "wire.h"

#define UNREAD_MOST (1 << 20) /* a new connection surely takes so much back */
#define ANSWER_BYTES (1 << 20)

/* Who is at the other end of a connection. */
enum owners { OF_MEMBER = 1, OF_DOOR = 2 };

/* SCRATCH_SORT: the TCP sockets by their own port, then by the peer's, which is 0 for a listener. */
struct by_ports {
    uint64_t ports;
    struct descriptor *socket;
};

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

static unsigned owners_in_answer(long netlink, long lookups)
{
    unsigned owners = 0;
    long got;
    while ((got = RAW(SYS_recvfrom, netlink, table(SCRATCH_CHANNEL)->data, ANSWER_BYTES, MSG_DONTWAIT, 0, 0)) > 0)
        for (struct nlmsghdr *head = TABLE_AT(SCRATCH_CHANNEL, struct nlmsghdr); NLMSG_OK(head, got);
             head = NLMSG_NEXT(head, got)) {
            const struct inet_diag_msg *one = NLMSG_DATA(head);
            if (head->nlmsg_type != SOCK_DIAG_BY_FAMILY || one->idiag_inode)
                continue;
            struct endpoint own = endpoint_from(one->idiag_family, one->id.idiag_src, one->id.idiag_sport);
            struct endpoint peer = endpoint_from(one->idiag_family, one->id.idiag_dst, one->id.idiag_dport);
            if (is_doors(lookups, peer, own))
                owners |= OF_DOOR;
            else if (is_within_machine(own, peer))
                owners |= OF_MEMBER;
        }
    return owners;
}

/* Whose peers the ends are that no process has: closed, or not accepted yet. The kernel walks its whole table for each
 * family that it is asked for. */
static unsigned unheld_ends(long lookups, uint8_t family, uint16_t port, enum tcp_states states)
{
    struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 request;
    } question = {
        {.nlmsg_len = sizeof question, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
        {.sdiag_family = family, .sdiag_protocol = IPPROTO_TCP, .idiag_states = states, .id = {.idiag_sport = port}}};
    long netlink = RAW(SYS_socket, AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    unsigned owners = RAW(SYS_write, netlink, &question, sizeof question) > 0 ? owners_in_answer(netlink, lookups) : 0;
    RAW(SYS_close, netlink);
    return owners;
}

bool port_lingers(uint16_t port)
{
    const enum tcp_states states = TIME_WAIT | FIN_WAIT2 | SENDS_ITS_END;
    return unheld_ends(-1, AF_INET, port, states) || unheld_ends(-1, AF_INET6, port, states);
}

/* Of an end that its process has closed: how much has not arrived yet. It is 0 for any other end. */
static uint32_t unsent_after_close(struct endpoint own, struct endpoint peer)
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
    bool is_closed = is_found && !answer.found.idiag_inode && ((1U << answer.found.idiag_state) & SENDS_ITS_END);
    return is_closed ? answer.found.idiag_wqueue : 0;
}

/* A repair can falsify a sender's count of what it has sent, so the group's own network waits for acknowledgments. */
static bool has_all_arrived(const struct descriptor *socket, const struct descriptor *peer)
{
    if (tcp_is_in(socket->fd, HAS_GOT_END) || !socket_count(peer->fd, SIOCOUTQ))
        return true;
    struct tcp_info there = tcp_info_of(peer->fd);
    return !COMMON->has_own_network && !there.tcpi_notsent_bytes &&
           there.tcpi_bytes_sent - there.tcpi_bytes_retrans == tcp_info_of(socket->fd).tcpi_bytes_received;
}

static void door_connection_save(struct descriptor *socket)
{
    socket->type = DESCRIPTOR_CONNECTION;
    socket->peer = PEER_DOOR;
    socket->shut = tcp_is_in(socket->fd, HAS_SHUT) ? 2 : 0;
    socket_options_save(socket);
}

static bool is_behind(const struct descriptor *socket)
{
    return not_now(socket, " of the program has more to read than a checkpoint can see: try again when it has caught "
                           "up, or use a UNIX socket.");
}

/* peer is 0 if the other end has sent its last, and is closed. */
static bool content_save(struct descriptor *socket, const struct descriptor *peer)
{
    struct pollfd urgent = {.fd = (int)socket->fd, .events = POLLPRI};
    RAW(SYS_poll, &urgent, 1, 0);
    bool has_all = !peer || has_all_arrived(socket, peer);
    if ((urgent.revents & POLLPRI) || (!has_all && !COMMON->has_own_network))
        return is_behind(socket);
    socket->channel = table(SECTION_CHANNELS)->used;
    if (has_all ? !messages_save(socket)
                : !is_in_cut() || !in_flight_save(socket->fd, peer->fd, &socket->channel_length))
        return false;
    return socket->channel_length <= UNREAD_MOST || buffers_can_be_set() || is_behind(socket);
}

static bool connection_save(struct descriptor *socket)
{
    struct endpoint own = endpoint_of(socket->address), other = endpoint_of(socket->peer_address);
    const struct descriptor *peer = socket_at(other, own);
    if (peer && socket_at(own, other) != socket)
        return not_now(socket, " of the program has the ports of an earlier one that is still open: close that.");
    if (!peer && !is_within_machine(own, other))
        return true;
    if (!peer && !tcp_is_in(socket->fd, HAS_GOT_END)) {
        uint32_t unsent = unsent_after_close(other, own);
        if (!unsent && socket_at(other, (struct endpoint){0}))
            return COMMON->has_own_network
                       ? is_in_cut() && early_client_save(socket)
                       : not_now(socket, " leads to the program itself, which has not accepted it yet: try again.");
        if (COMMON->has_own_network && unsent) {
            if (!is_in_cut() || !(receive_rest(socket->fd, unsent) || is_behind(socket)))
                return false;
        } else if (!tcp_is_in(socket->fd, HAS_GOT_END)) {
            return !unsent || !socket_count(socket->fd, SIOCINQ) || is_behind(socket);
        }
    }
    if (peer == socket)
        return not_now(socket, " of the program is its own peer, which cannot be saved: close it.");
    socket->type = DESCRIPTOR_CONNECTION;
    socket->peer = peer ? (int32_t)peer->fd : -1;
    socket->shut = tcp_is_in(socket->fd, HAS_SHUT) ? 2 : 0;
    /* Else what a kill leaves of it keeps the restart from its ports for a minute. */
    if (peer)
        socket_set(socket->fd, SOL_SOCKET, SO_REUSEADDR, 1);
    socket_options_save(socket);
    return content_save(socket, peer);
}

/*
 * A listener tells as "unacked" how many wait. The door connects again after a restart, but a member does not. In the
 * machine's network, a member that still has its socket is found by that.
 */
static bool listener_save(struct descriptor *socket, long lookups)
{
    uint32_t count = ARENA->in_group || (ARENA->asked.flags & PREPARE_DOOR) ? tcp_info_of(socket->fd).tcpi_unacked : 0;
    enum tcp_states states = COMMON->has_own_network ? ESTABLISHED | CLOSE_WAIT : CLOSE_WAIT;
    uint16_t port = endpoint_of(socket->address).port;
    unsigned owners = count ? unheld_ends(lookups, (uint8_t)socket->domain, port, states) : 0;
    if (!(owners & OF_MEMBER))
        return true;
    return COMMON->has_own_network && !(owners & OF_DOOR)
               ? is_in_cut() && queued_clients_save(socket, count, socket_at)
               : not_now(socket, " of the program has not accepted a connection yet that may be its own: try again.");
}

static bool tcp_socket_save(struct descriptor *socket, long lookups)
{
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
        is_saved = all[i].socket->type != DESCRIPTOR_LISTENER || listener_save(all[i].socket, lookups);
    for (uint64_t i = 0; is_saved && i < count; i++) /* but for the clients that were saved with their listener */
        is_saved = all[i].socket->type != DESCRIPTOR_LOST_SOCKET || tcp_socket_save(all[i].socket, lookups);
    RAW(SYS_close, lookups);
    return is_saved;
}
