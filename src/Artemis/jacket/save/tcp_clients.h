/*
 * Members' TCP connections that a member has not accepted yet, in the group's own network. Their data can be seen only
 * by who accepts them. So process 1 does that, connects the client's own socket again, and sends the data again.
 */
#ifndef CCR_JACKET_TCP_CLIENTS_H
#define CCR_JACKET_TCP_CLIENTS_H

#include "descriptors.h"
#include "endpoints.h"

/* As the peer of a connection: a listener of the group. */
#define PEER_LISTENER (-4)

/*
 * In SECTION_CHANNELS: of the listener for those in its queue, and else of the client. What the client has written
 * follows, filled up to 8.
 */
struct waiting_client {
    uint64_t length;
    int32_t fd; /* -1: it has closed its socket */
    uint32_t has_shut;
    union ip_address from, to;
};

/* The member's socket with these addresses, or 0. */
typedef struct descriptor *socket_finder(struct endpoint own, struct endpoint peer);

/* The first connections in a listener's queue, of which none is the door's. */
bool queued_clients_save(struct descriptor *listener, uint32_t count, socket_finder *find);
/* A client for which that queue has had no room yet. */
bool early_client_save(struct descriptor *client);

/* Connects a socket that is not connected, and sends the client's data. */
bool client_connect(long fd, const struct waiting_client *client);

#endif
