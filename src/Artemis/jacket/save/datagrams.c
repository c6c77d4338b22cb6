/*
 * The network may lose a datagram, and so may a restart. But programs count on those that they send on the loopback,
 * and those from other parts of the group are kept too.
 */
#define _GNU_SOURCE
#include <poll.h>
#include "arena.h"
#include "descriptor_kinds.h"
#include "far_connections.h"
#include "syscalls.h"

#define DATAGRAM_BYTES 65536
#define DATAGRAMS_MOST 65536 /* others may go on sending */

bool datagrams_save(struct descriptor *descriptor)
{
    struct pollfd ready = {.fd = (int)descriptor->fd, .events = POLLIN};
    if (RAW(SYS_poll, &ready, 1, 0) != 1 || ready.revents != POLLIN)
        return true; /* a look would take an error away that waits for the program */
    struct datagram *one = TABLE_AT(SCRATCH_CHANNEL, struct datagram);
    bool has_parts = has_parts_network();
    int32_t before = -1, from_first = 0;
    descriptor->channel = table(SECTION_CHANNELS)->used;
    RAW(SYS_getsockopt, ready.fd, SOL_SOCKET, SO_PEEK_OFF, &before, &(uint32_t){sizeof before});
    RAW(SYS_setsockopt, ready.fd, SOL_SOCKET, SO_PEEK_OFF, &from_first, sizeof from_first);
    for (unsigned i = 0; i < DATAGRAMS_MOST && !ARENA->failure_code; i++) {
        long got = RAW(SYS_recvfrom, ready.fd, one + 1, DATAGRAM_BYTES, MSG_PEEK | MSG_DONTWAIT, &one->sender,
                       &(uint32_t){sizeof one->sender});
        if (got < 0)
            break;
        one->length = (uint32_t)got;
        uint64_t octets = sizeof *one + one->length;
        struct endpoint sender = endpoint_of(&one->sender);
        void *room = is_loopback(sender) || (has_parts && is_of_parts(sender))
                         ? table_add(SECTION_CHANNELS, (octets + 7) & ~7ull) : 0;
        if (room)
            copy_octets(room, one, octets);
    }
    RAW(SYS_setsockopt, ready.fd, SOL_SOCKET, SO_PEEK_OFF, &before, sizeof before);
    descriptor->channel_length = table(SECTION_CHANNELS)->used - descriptor->channel;
    return !ARENA->failure_code;
}
