/* Records the first UDP datagram that a group without a private network sends to the outside. */
#ifndef CCR_JACKET_UDP_PEERS_H
#define CCR_JACKET_UDP_PEERS_H

#include <sys/socket.h>

/* A socket of any kind may have got its port or its peer. */
void udp_bound(int fd);
/*
 * Before anything is sent or written to a descriptor of any kind. Without an address, its peer counts. A connect alone
 * does not, because programs use it to learn their own address.
 */
void udp_sending(int fd, const struct sockaddr *address, socklen_t length);

#endif
