/* Tells whether the peer of a TCP connection is in the group. In a private network it always is, or it is a door. */
#ifndef CCR_JACKET_TCP_PEERS_H
#define CCR_JACKET_TCP_PEERS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

/*
 * Around a connect. The group's connections to each port are counted before they can be accepted, and any further one
 * is an outside client's. The second function takes the result of the first.
 */
uint16_t tcp_connecting(int fd, const struct sockaddr *address, socklen_t length);
void tcp_connected(int fd, uint16_t counted_port);

/* After a connect. */
bool tcp_leaves(int fd);
/* Records an outside client. */
void tcp_accepted(int fd, int listener);

#endif
