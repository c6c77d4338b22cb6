/* What accept has given may hold the connection that is meant: see save/unaccepted.h. */
#ifndef CCR_JACKET_ACCEPTING_H
#define CCR_JACKET_ACCEPTING_H

#include <sys/socket.h>

/* What the program is to get. The other arguments are those of accept4; room is what *octets was before it. */
int accepted(int fd, int listener, struct sockaddr *address, socklen_t *octets, socklen_t room, int flags);

/*
 * Behind a door, a server that waits for a checkpoint before its first accept would wait for ever. So there, who
 * listens through the jacket is expected to accept through it.
 */
void listening(int fd);

#endif
