/*
 * Data in flight on a TCP connection. Process 1 may read a sender's queue in the group's own network (TCP_REPAIR).
 * Nothing is taken out of a socket.
 */
#ifndef CCR_JACKET_TCP_QUEUES_H
#define CCR_JACKET_TCP_QUEUES_H

#include <netinet/in.h>
#include <linux/tcp.h>
#include <stdbool.h>
#include <stdint.h>

#define SEGMENT_MOST (128 << 10) /* a send queue begins with a whole segment, though some of it may be acknowledged */

/* As bits; the C library's header does not go together with the kernel's. */
enum tcp_states {
    ESTABLISHED = 1 << 1, SYN_SENT = 1 << 2, SYN_RECV = 1 << 3, FIN_WAIT1 = 1 << 4, FIN_WAIT2 = 1 << 5,
    TIME_WAIT = 1 << 6, CLOSED = 1 << 7, CLOSE_WAIT = 1 << 8, LAST_ACK = 1 << 9, CLOSING = 1 << 11,
    SENDS_ITS_END = FIN_WAIT1 | LAST_ACK | CLOSING,
    HAS_SHUT = SENDS_ITS_END | FIN_WAIT2 | CLOSED,
    HAS_GOT_END = CLOSE_WAIT | LAST_ACK | CLOSING | CLOSED,
};

struct tcp_info tcp_info_of(int64_t fd);
bool tcp_is_in(int64_t fd, enum tcp_states states);

/* The end of a repair forgets SO_REUSEADDR, so *reuse keeps it. False, with the failure noted. */
bool repair_begin(int64_t fd, uint32_t *reuse);
void repair_end(int64_t fd, uint32_t reuse);
/* During a repair: copies a queue, and returns its length. *end is the sequence number behind it. */
long repair_peek(int64_t fd, int queue, void *to, uint64_t room, uint32_t *end);

/*
 * Adds to SECTION_CHANNELS all that the sender has written and the reader has not read. *length is how much that is.
 * One of the two may be -1. False, with the failure noted.
 */
bool in_flight_save(int64_t reader, int64_t sender, uint64_t *length);

/* A closed sender's queue cannot be read, so the reader gets room for all of it. False if it has not arrived yet. */
bool receive_rest(int64_t reader, uint32_t unsent);

#endif
