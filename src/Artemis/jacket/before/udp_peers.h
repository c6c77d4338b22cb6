/* Records the first UDP datagram that a group without a private network addresses to the outside. */
#ifndef CCR_JACKET_UDP_PEERS_H
#define CCR_JACKET_UDP_PEERS_H

#include <sys/socket.h>

/* A socket of any kind may have got its port. */
void udp_bound(int fd);
/* Before anything is sent. The address may be null. */
void udp_sending(int fd, const struct sockaddr *address, socklen_t length);

#endif
