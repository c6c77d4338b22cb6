/*
 * Each part makes its own end, with the sequence numbers and queues that it had. Packets wait in the server's socket
 * until all parts are built.
 */
#define _GNU_SOURCE
#include "restore_far.h"
#include <fcntl.h>
#include <netinet/ip.h>
#include <netinet/udp.h>
#include "arena.h"
#include "end_restart.h"
#include "plan.h"
#include "restore_epoll.h"
#include "restore_numbers.h"
#include "syscalls.h"
#include "tcp_buffers.h"

enum tcp_option { OPTION_MSS = 2, OPTION_SCALES = 3, OPTION_SACK = 4, OPTION_TIMESTAMPS = 8 };

static void must(long result)
{
    if (result < 0)
        end_restart("a connection to another part cannot be recreated", (uint64_t)-result);
}

/* The kernel had let the queues grow beyond what an ordinary user may ask for with SO_SNDBUF and SO_RCVBUF. */
static long roomy_socket(const struct descriptor *one, const struct far_connection *saved)
{
    uint64_t unread = buffer_for(saved->unread);
    uint64_t receives =
        buffers_set(RECEIVE_BUFFER, BUFFER_FIRST, unread > saved->receive_buffer ? unread : saved->receive_buffer);
    uint64_t sends = buffers_set(SEND_BUFFER, BUFFER_FIRST, buffer_for((uint64_t)saved->sent + saved->unsent));
    long fd = put_aside(RAW(SYS_socket, one->domain, SOCK_STREAM | SOCK_NONBLOCK, IPPROTO_TCP));
    buffers_set(RECEIVE_BUFFER, BUFFER_FIRST, receives);
    buffers_set(SEND_BUFFER, BUFFER_FIRST, sends);
    must(fd);
    return fd;
}

static long connect_ends(long fd, const struct descriptor *one)
{
    must(RAW(SYS_bind, fd, one->address, one->address_length));
    return RAW(SYS_connect, fd, one->peer_address, one->address_length);
}

static void begin_queue(long fd, int queue, uint32_t sequence)
{
    must(socket_set(fd, IPPROTO_TCP, TCP_REPAIR_QUEUE, (uint32_t)queue));
    must(socket_set(fd, IPPROTO_TCP, TCP_QUEUE_SEQ, sequence));
}

static const uint8_t *fill(long fd, const uint8_t *octets, uint32_t length)
{
    for (const uint8_t *end = octets + length; octets < end;) {
        long put = RAW(SYS_sendto, fd, octets, end - octets, MSG_NOSIGNAL, 0, 0);
        if (put <= 0)
            end_restart("a connection to another part does not take back what was in it: may /proc/sys/net be written?",
                        (uint64_t)-put);
        octets += put;
    }
    return octets;
}

static void agree_on_options(long fd, const struct far_connection *saved)
{
    struct tcp_repair_opt options[4] = {{OPTION_MSS, saved->segment_octets}}, *next = options + 1;
    if (saved->options & TCPI_OPT_WSCALE)
        *next++ = (struct tcp_repair_opt){OPTION_SCALES, saved->scales};
    if (saved->options & TCPI_OPT_SACK)
        *next++ = (struct tcp_repair_opt){OPTION_SACK, 0};
    if (saved->options & TCPI_OPT_TIMESTAMPS) /* their clock may be another: the other end has forgotten it too */
        *next++ = (struct tcp_repair_opt){OPTION_TIMESTAMPS, 0};
    must(RAW(SYS_setsockopt, fd, IPPROTO_TCP, TCP_REPAIR_OPTIONS, options, (char *)next - (char *)options));
}

/* An end that has sent its last may be gone, and would answer a probe of its window with a reset. */
static void repair(long fd, const struct descriptor *one, const struct far_connection *saved)
{
    must(socket_set(fd, IPPROTO_TCP, TCP_REPAIR, TCP_REPAIR_ON));
    begin_queue(fd, TCP_SEND_QUEUE, saved->sent_from);
    begin_queue(fd, TCP_RECV_QUEUE, saved->unread_from);
    socket_set(fd, IPPROTO_TCP, TCP_MAXSEG, saved->segment_octets);
    must(connect_ends(fd, one));
    agree_on_options(fd, saved);
    const uint8_t *rest = fill(fd, (const uint8_t *)(saved + 1), saved->unread);
    must(RAW(SYS_setsockopt, fd, IPPROTO_TCP, TCP_REPAIR_WINDOW, &saved->window, sizeof saved->window));
    must(socket_set(fd, IPPROTO_TCP, TCP_REPAIR_QUEUE, TCP_SEND_QUEUE));
    rest = fill(fd, rest, saved->sent);
    if (saved->flags & FAR_HAS_SENT_END)
        RAW(SYS_shutdown, fd, SHUT_WR);
    must(socket_set(fd, IPPROTO_TCP, TCP_REPAIR_QUEUE, TCP_NO_QUEUE));
    must(socket_set(fd, IPPROTO_TCP, TCP_REPAIR,
                    (uint32_t)(saved->flags & FAR_HAS_GOT_END ? TCP_REPAIR_OFF_NO_WP : TCP_REPAIR_OFF)));
    fill(fd, rest, saved->unsent);
    if (saved->flags & FAR_HAS_SHUT)
        RAW(SYS_shutdown, fd, SHUT_WR);
    if (saved->flags & FAR_HAS_GOT_END)
        RAW(SYS_shutdown, fd, SHUT_RD);
}

void restore_far_connection(const struct descriptor *one)
{
    const struct far_connection *saved = (const void *)(PLAN_AT(SECTION_CHANNELS, uint8_t) + one->channel);
    long fd = roomy_socket(one, saved);
    spend_entries_of(one, fd); /* a full socket is not ready */
    if (saved->flags & FAR_CALLS) {
        socket_set(fd, SOL_SOCKET, SO_REUSEADDR, 1);
        long calling = connect_ends(fd, one);
        must(calling == -EINPROGRESS ? 0 : calling);
    } else {
        repair(fd, one, saved);
    }
    socket_set(fd, SOL_SOCKET, SO_REUSEADDR, 1);                   /* its listener is still to be bound */
    socket_set(fd, SOL_SOCKET, SO_SNDBUF, saved->send_buffer / 2); /* else a waiting writer would get more each time */
    socket_set(fd, SOL_SOCKET, SO_BUFFERS_SET, 0);
    place_descriptor(fd, one);
}

static uint32_t own_address(struct sockaddr_in sender)
{
    long probe = RAW(SYS_socket, AF_INET, SOCK_DGRAM, 0);
    RAW(SYS_connect, probe, &sender, sizeof sender);
    RAW(SYS_getsockname, probe, &sender, &(uint32_t){sizeof sender});
    RAW(SYS_close, probe);
    return sender.sin_addr.s_addr;
}

/* No socket could be bound in the sender's place where the receiver has the same port. */
void restore_far_datagram(const struct datagram *datagram, struct endpoint to)
{
    struct endpoint from = endpoint_of(&datagram->sender);
    struct sockaddr_in target = {AF_INET, from.port, {from.host.s6_addr32[3]}, {0}};
    target.sin_addr.s_addr = is_any_host(to) ? own_address(target) : to.host.s6_addr32[3];
    struct {
        struct iphdr ip;
        struct udphdr udp;
    } head = {{.version = 4, .ihl = 5, .ttl = IPDEFTTL, .protocol = IPPROTO_UDP, .saddr = from.host.s6_addr32[3],
               .daddr = target.sin_addr.s_addr},
              {.source = from.port, .dest = to.port,
               .len = __builtin_bswap16((uint16_t)(sizeof head.udp + datagram->length))}};
    struct iovec parts[] = {{&head, sizeof head}, {(void *)(datagram + 1), datagram->length}};
    struct msghdr message = {.msg_name = &target, .msg_namelen = sizeof target, .msg_iov = parts, .msg_iovlen = 2};
    long raw = RAW(SYS_socket, AF_INET, SOCK_RAW, IPPROTO_RAW);
    RAW(SYS_sendmsg, raw, &message, MSG_DONTWAIT);
    RAW(SYS_close, raw);
}
