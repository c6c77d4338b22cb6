/* The limits of TCP's buffers in the group's own network. They let a socket have more than an ordinary user may set. */
#ifndef CCR_JACKET_TCP_BUFFERS_H
#define CCR_JACKET_TCP_BUFFERS_H

#include <stdbool.h>
#include <stdint.h>

#define SO_BUFFERS_SET 72 /* SO_BUF_LOCK */

enum tcp_buffer { RECEIVE_BUFFER, SEND_BUFFER };
enum buffer_limit { BUFFER_FIRST = 1, BUFFER_MOST = 2 };

/* False in the machine's network, and where /proc/sys is read-only. */
bool buffers_can_be_set(void);
/* Returns the previous value. It does nothing for 0, and returns 0 if it has done nothing. */
uint64_t buffers_set(enum tcp_buffer buffer, enum buffer_limit limit, uint64_t octets);
/* A buffer that surely takes so much. It is 0 if any new socket does. */
uint64_t buffer_for(uint64_t queued);

uint32_t socket_get(int64_t fd, int level, int name);
long socket_set(int64_t fd, int level, int name, uint32_t value);
/* request: SIOCINQ and the like. */
uint32_t socket_count(int64_t fd, unsigned request);

#endif
