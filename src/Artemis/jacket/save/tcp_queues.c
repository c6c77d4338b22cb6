#define _GNU_SOURCE
#include "tcp_queues.h"
#include <linux/sockios.h>
#include <poll.h>
#include <sys/ioctl.h>
#include "arena.h"
#include "holdings.h"
#include "syscalls.h"
#include "tcp_buffers.h"
#include "text.h"

#define ARRIVAL_MS 100

struct tcp_info tcp_info_of(int64_t fd)
{
    struct tcp_info info = {0};
    RAW(SYS_getsockopt, fd, IPPROTO_TCP, TCP_INFO, &info, &(uint32_t){sizeof info});
    return info;
}

bool tcp_is_in(int64_t fd, enum tcp_states states)
{
    return (1U << tcp_info_of(fd).tcpi_state) & states;
}

bool repair_begin(int64_t fd, uint32_t *reuse)
{
    *reuse = socket_get(fd, SOL_SOCKET, SO_REUSEADDR);
    long refused = socket_set(fd, IPPROTO_TCP, TCP_REPAIR, TCP_REPAIR_ON);
    return !refused || fail_number(FAILURE_SYSTEM, "A TCP connection of the program cannot be inspected (TCP_REPAIR, "
                                                   "error ", -refused, ").");
}

void repair_end(int64_t fd, uint32_t reuse)
{
    socket_set(fd, IPPROTO_TCP, TCP_REPAIR, (uint32_t)TCP_REPAIR_OFF_NO_WP);
    socket_set(fd, SOL_SOCKET, SO_REUSEADDR, reuse);
}

long repair_peek(int64_t fd, int queue, void *to, uint64_t room, uint32_t *end)
{
    socket_set(fd, IPPROTO_TCP, TCP_REPAIR_QUEUE, (uint32_t)queue);
    *end = socket_get(fd, IPPROTO_TCP, TCP_QUEUE_SEQ);
    long got = room ? RAW(SYS_recvfrom, fd, to, room, MSG_PEEK | MSG_DONTWAIT, 0, 0) : 0;
    socket_set(fd, IPPROTO_TCP, TCP_REPAIR_QUEUE, TCP_NO_QUEUE);
    return got;
}

/* Some octets of a stream. end is the sequence number behind them. */
struct stretch {
    long length;
    uint32_t end;
};

/* Into SCRATCH_CHANNEL. A FIN has a sequence number, and no octet. */
static bool copy_unacknowledged(int64_t sender, struct stretch *copied)
{
    uint32_t reuse, queued = sender < 0 || tcp_is_in(sender, CLOSED | SYN_SENT) ? 0 : socket_count(sender, SIOCOUTQ);
    if (!queued)
        return true;
    if (!repair_begin(sender, &reuse))
        return false;
    copied->length =
        repair_peek(sender, TCP_SEND_QUEUE, table(SCRATCH_CHANNEL)->data, queued + SEGMENT_MOST, &copied->end);
    copied->end -= tcp_is_in(sender, HAS_SHUT);
    repair_end(sender, reuse);
    return true;
}

/* More may arrive meanwhile. */
static bool count_unread(int64_t reader, struct stretch *unread)
{
    uint32_t reuse, before;
    if (!repair_begin(reader, &reuse))
        return false;
    do {
        repair_peek(reader, TCP_RECV_QUEUE, 0, 0, &before);
        unread->length = socket_count(reader, SIOCINQ);
        repair_peek(reader, TCP_RECV_QUEUE, 0, 0, &unread->end);
    } while (unread->end != before);
    repair_end(reader, reuse);
    return true;
}

/* The kernel goes on sending. The sender is read first, so what has left its queue since then is in the reader's. */
bool in_flight_save(int64_t reader, int64_t sender, uint64_t *length)
{
    struct stretch sent = {0}, unread = {0};
    if (!copy_unacknowledged(sender, &sent) || (reader >= 0 && !count_unread(reader, &unread)))
        return false;
    long missing = reader < 0 || sent.length <= 0 ? sent.length : (int32_t)(sent.end - unread.end);
    missing = missing < 0 ? 0 : missing;
    *length = (uint64_t)(unread.length + missing);
    uint8_t *content = table_add(SECTION_CHANNELS, (*length + 7) & ~7ULL);
    if (!content)
        return false;
    if (missing > sent.length || (unread.length && RAW(SYS_recvfrom, reader, content, unread.length,
                                                       MSG_PEEK | MSG_DONTWAIT, 0, 0) != unread.length))
        return fail_number(FAILURE_PASSING, "TCP socket ", blame(reader < 0 ? sender : reader),
                           " changed while it was read: try again.");
    copy_octets(content + unread.length, table(SCRATCH_CHANNEL)->data + sent.length - missing, (size_t)missing);
    return true;
}

/* A high SO_RCVLOWAT enlarges the buffer, up to half of its limit. A peek announces the new window. */
bool receive_rest(int64_t reader, uint32_t unsent)
{
    uint32_t locks = socket_get(reader, SOL_SOCKET, SO_BUFFERS_SET), low = socket_get(reader, SOL_SOCKET, SO_RCVLOWAT);
    uint64_t room = buffer_for(2 * ((uint64_t)socket_count(reader, SIOCINQ) + unsent));
    uint64_t most = buffers_set(RECEIVE_BUFFER, BUFFER_MOST, 2 * room);
    socket_set(reader, SOL_SOCKET, SO_BUFFERS_SET, 0);
    socket_set(reader, SOL_SOCKET, SO_RCVLOWAT, (uint32_t)room);
    RAW(SYS_recvfrom, reader, &(char){0}, 1, MSG_PEEK | MSG_DONTWAIT, 0, 0);
    RAW(SYS_poll, (&(struct pollfd){(int)reader, POLLRDHUP, 0}), 1, ARRIVAL_MS);
    socket_set(reader, SOL_SOCKET, SO_RCVLOWAT, low);
    socket_set(reader, SOL_SOCKET, SO_BUFFERS_SET, locks);
    buffers_set(RECEIVE_BUFFER, BUFFER_MOST, most);
    return tcp_is_in(reader, HAS_GOT_END);
}
