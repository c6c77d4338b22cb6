/* Descriptors that process 1 hands to a member inside a socket. */
#ifndef CCR_JACKET_PASSING_H
#define CCR_JACKET_PASSING_H

#include <stdbool.h>

bool pass_descriptor(long socket, long fd);
/* A copy of what was passed, which stays in the socket for others; -1: it holds no such thing. */
long passed_descriptor(long socket);

#endif
