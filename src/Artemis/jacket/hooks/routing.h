/* Leads a connection to the outbound door for its address: see door_routes.h. */
#ifndef CCR_JACKET_ROUTING_H
#define CCR_JACKET_ROUTING_H

#include <netinet/in.h>

/* What to connect to: the address itself, or *room. The length stays. */
const struct sockaddr *routed(const struct sockaddr *address, socklen_t length, struct sockaddr_storage *room);

#endif
