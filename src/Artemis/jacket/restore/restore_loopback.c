/* Connections are made anew, and what waited in them is sent again. That needs no rights. */
#define _GNU_SOURCE
#include "restore_loopback.h"
#include <fcntl.h>
#include "end_restart.h"
#include "endpoints.h"
#include "plan.h"
#include "restore_channels.h"
#include "restore_epoll.h"
#include "restore_far.h"
#include "restore_messages.h"
#include "restore_numbers.h"
#include "syscalls.h"
#include "tcp_buffers.h"
#include "tcp_clients.h"

#define FOR_EACH(one) \
    for (const struct descriptor *one = PLAN_AT(SECTION_DESCRIPTORS, struct descriptor), \
                                 *end = one + PLAN_COUNT(SECTION_DESCRIPTORS, struct descriptor); one < end; one++)

/* The killed program's connection may hold a port still (TIME_WAIT), and another machine has other addresses. */
enum giving_up { PORT_HERE = 1, PORT_THERE = 2, HOSTS = 4, ALL_OF_THEM = 7 };

static union ip_address address_of(const void *saved, bool any_port, bool on_loopback)
{
    union ip_address address = ip_address_in(saved);
    const uint32_t loopback = __builtin_bswap32(INADDR_LOOPBACK);
    if (any_port)
        address.four.sin_port = 0;
    if (on_loopback && address.four.sin_family == AF_INET)
        address.four.sin_addr.s_addr = loopback;
    else if (on_loopback && IN6_IS_ADDR_V4MAPPED(&address.six.sin6_addr))
        address.six.sin6_addr.s6_addr32[3] = loopback;
    else if (on_loopback)
        address.six.sin6_addr = (struct in6_addr)IN6ADDR_LOOPBACK_INIT;
    return address;
}

/* The address is afterwards the one that it has got. */
static long bound_to(union ip_address *address, int type)
{
    long fd = put_aside(RAW(SYS_socket, address->four.sin_family, type, 0));
    socket_set(fd, SOL_SOCKET, SO_REUSEADDR, type == SOCK_STREAM);
    if (RAW(SYS_bind, fd, address, sizeof *address) == 0 &&
        RAW(SYS_getsockname, fd, address, &(uint32_t){sizeof *address}) == 0)
        return fd;
    RAW(SYS_close, fd);
    return -1;
}

/* The port may be one that others know. */
static long accept_from(long listener, struct endpoint wanted)
{
    for (;;) {
        union ip_address from;
        long fd = put_aside(RAW(SYS_accept, listener, &from, &(uint32_t){sizeof from}));
        if (fd < 0 || same_endpoint(endpoint_of(&from), wanted))
            return fd;
        RAW(SYS_close, fd);
    }
}

static bool try_connect(const struct descriptor *one, const void *peer, unsigned given_up, long *ends)
{
    union ip_address here = address_of(one->address, given_up & PORT_HERE, given_up & HOSTS);
    union ip_address there = address_of(peer, given_up & PORT_THERE, given_up & HOSTS);
    union ip_address target = address_of(one->peer_address, true, given_up & HOSTS); /* there, in this end's family */
    long listener = bound_to(&there, SOCK_STREAM);
    ends[0] = bound_to(&here, SOCK_STREAM);
    target.four.sin_port = there.four.sin_port;
    bool is_made = RAW(SYS_listen, listener, 4096) == 0 && RAW(SYS_connect, ends[0], &target, sizeof target) == 0 &&
                   RAW(SYS_getsockname, ends[0], &here, &(uint32_t){sizeof here}) == 0 &&
                   (ends[1] = accept_from(listener, endpoint_of(&here))) >= 0;
    RAW(SYS_close, listener);
    if (!is_made)
        RAW(SYS_close, ends[0]);
    return is_made;
}

/* Asking for so much at once makes room for it, and unlike SO_RCVBUF leaves the kernel free to make more. */
static void send_unread(long from, long to, const struct descriptor *reader)
{
    socket_set(to, SOL_SOCKET, SO_RCVLOWAT, 2 * (uint32_t)reader->channel_length);
    RAW(SYS_setsockopt, from, SOL_SOCKET, SO_SNDTIMEO, &(struct kernel_timespec){.seconds = 10},
        sizeof(struct kernel_timespec));
    refill(from, reader);
}

/* With its enlarged buffer, a writer that waits would get more room at each restart. */
static void limit_sending(long fd, const struct descriptor *one, bool was_enlarged)
{
    if (!was_enlarged)
        return;
    socket_set(fd, SOL_SOCKET, SO_SNDBUF, saved_send_buffer(one) / 2);
    socket_set(fd, SOL_SOCKET, SO_BUFFERS_SET, 0);
}

static void finish_end(long fd, const struct descriptor *one)
{
    socket_set(fd, SOL_SOCKET, SO_REUSEPORT, one->reuse_port); /* or no further listener could share its port */
    if (one->shut)
        RAW(SYS_shutdown, fd, SHUT_WR);
    place_descriptor(fd, one);
}

static void restore_connection(const struct descriptor *one)
{
    const struct descriptor *peer = one->peer < 0 ? 0 : descriptor_of(one->peer);
    long ends[2];
    unsigned always = peer ? 0 : PORT_THERE; /* that port may be another program's */
    const void *there = peer ? peer->address : one->peer_address;
    uint64_t longer = peer && peer->channel_length > one->channel_length ? peer->channel_length : one->channel_length;
    /* When the kernel tunes a send buffer, it also cuts it down to the limit. */
    uint64_t most = buffers_set(SEND_BUFFER, BUFFER_MOST, buffer_for(longer));
    uint64_t first = buffers_set(SEND_BUFFER, BUFFER_FIRST, buffer_for(longer));
    for (unsigned given_up = always; !try_connect(one, there, given_up | always, ends); given_up++)
        if (given_up == ALL_OF_THEM)
            end_restart("a TCP connection within the program cannot be recreated: is the loopback up?", 0);
    buffers_set(SEND_BUFFER, BUFFER_FIRST, first);
    spend_entries_of(one, ends[0]); /* a full socket is not ready */
    if (peer)
        spend_entries_of(peer, ends[1]);
    send_unread(ends[1], ends[0], one);
    if (peer) {
        send_unread(ends[0], ends[1], peer);
        limit_sending(ends[1], peer, first);
        finish_end(ends[1], peer);
    } else {
        RAW(SYS_close, ends[1]);
    }
    buffers_set(SEND_BUFFER, BUFFER_MOST, most);
    limit_sending(ends[0], one, first);
    finish_end(ends[0], one);
}

/* The door listens where its end was. False: it does not know the connection, which is at its end then. */
static bool call_door(const struct descriptor *one)
{
    union ip_address here = ip_address_in(one->address), door = ip_address_in(one->peer_address);
    long fd = bound_to(&here, SOCK_STREAM);
    if (RAW(SYS_connect, fd, &door, sizeof door) != 0) {
        RAW(SYS_close, fd);
        return false;
    }
    finish_end(fd, one);
    return true;
}

static void make_client(const struct descriptor *one)
{
    long fd = put_aside(RAW(SYS_socket, one->domain, SOCK_STREAM, 0));
    spend_entries_of(one, fd);
    place_descriptor(fd, one);
}

static void connect_clients_in(const struct descriptor *one)
{
    for (uint64_t at = 0; at < one->channel_length;) {
        const struct waiting_client *client = (const void *)(PLAN_AT(SECTION_CHANNELS, uint8_t) + one->channel + at);
        long fd = client->fd >= 0 ? client->fd : RAW(SYS_socket, client->to.four.sin_family, SOCK_STREAM, 0);
        if (!client_connect(fd, client))
            end_restart("a TCP connection that waited to be accepted cannot be recreated", (uint64_t)one->fd);
        if (client->fd < 0)
            RAW(SYS_close, fd);
        at += (sizeof *client + client->length + 7) & ~7ull;
    }
}

void restore_waiting_clients(void)
{
    FOR_EACH(one)
        if (one->type == DESCRIPTOR_LISTENER && one->protocol == IPPROTO_TCP)
            connect_clients_in(one);
    FOR_EACH(one)
        if (one->type == DESCRIPTOR_CONNECTION && one->peer == PEER_LISTENER)
            connect_clients_in(one);
}

void restore_connections(void)
{
    FOR_EACH(one) /* first, for they cannot take other ports */
        if (one->type == DESCRIPTOR_CONNECTION && one->peer == PEER_DOOR && !call_door(one))
            place_descriptor(make_lost_socket(one), one);
        else if (one->type == DESCRIPTOR_CONNECTION && one->peer == PEER_FAR)
            restore_far_connection(one);
        else if (one->type == DESCRIPTOR_CONNECTION && one->peer == PEER_LISTENER)
            make_client(one);
    FOR_EACH(one)
        if (one->type == DESCRIPTOR_CONNECTION && one->peer >= -1 && one->fd > one->peer)
            restore_connection(one);
}

static bool is_udp(const struct descriptor *one)
{
    return one->type == DESCRIPTOR_SOCKET && one->protocol == IPPROTO_UDP && one->domain != AF_NETLINK &&
           one->same_as < 0;
}

/* The program's own socket, or one in the place of a sender that has gone. */
static long sender_at(union ip_address address)
{
    struct endpoint sender = endpoint_of(&address);
    FOR_EACH(one) {
        struct endpoint its = endpoint_of(one->address);
        if (is_udp(one) && its.port == sender.port && (is_any_host(its) || same_host(its, sender)))
            return RAW(SYS_dup, one->fd);
    }
    return bound_to(&address, SOCK_DGRAM);
}

/* A socket of either family sends to an address of IPv4. */
static void send_datagram(const struct datagram *datagram, struct endpoint to)
{
    if (is_of_parts(endpoint_of(&datagram->sender)))
        return restore_far_datagram(datagram, to);
    if (is_any_host(to))
        to.host = endpoint_of(&datagram->sender).host;
    union ip_address target = {.six = {.sin6_family = AF_INET6, .sin6_port = to.port, .sin6_addr = to.host}};
    if (IN6_IS_ADDR_V4MAPPED(&to.host))
        target.four = (struct sockaddr_in){AF_INET, to.port, {to.host.s6_addr32[3]}, {0}};
    long sender = sender_at(datagram->sender);
    RAW(SYS_sendto, sender, datagram + 1, datagram->length, MSG_DONTWAIT, &target, sizeof target);
    RAW(SYS_close, sender);
}

void restore_datagrams(void)
{
    FOR_EACH(one)
        for (uint64_t at = 0; is_udp(one) && at < one->channel_length;) {
            const struct datagram *datagram = (const void *)(PLAN_AT(SECTION_CHANNELS, uint8_t) + one->channel + at);
            send_datagram(datagram, endpoint_of(one->address));
            at += (sizeof *datagram + datagram->length + 7) & ~7ull;
        }
}
