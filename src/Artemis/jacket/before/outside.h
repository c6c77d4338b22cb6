/*
 * Records the sockets and named pipes through which the program reaches processes outside its group. No checkpoint
 * covers what it writes there, so the group's status names them (UncoveredWrites.cs).
 */
#ifndef CCR_JACKET_OUTSIDE_H
#define CCR_JACKET_OUTSIDE_H

#include <stdbool.h>
#include <sys/socket.h>

/* Name resolution, logging and D-Bus take part in no transaction. */
bool is_system_service(const struct sockaddr *address, socklen_t length);

/* The peer of this connection is known to be outside. */
void outside_connected(const struct sockaddr *address, socklen_t length);
void outside_accepted(int fd);
void outside_client_at(const struct sockaddr *listener);
void outside_datagram(const struct sockaddr *address);

/* The kernel does not tell who reads a datagram socket or a named pipe. One that the group created counts as inside. */
void outside_created(const char *path);
void outside_sending(const struct sockaddr *address, socklen_t length);
void outside_pipe_opened(int directory, const char *path);

/* An executable or library with system calls that the jacket does not see. */
void outside_code(const char *path);
/* A program that runs without the jacket. */
void outside_program(const char *name);

/* The names that the group has created, and the paths of such code, are part of each process's checkpoint. */
void outside_saved(void);
void outside_restored(void);

#endif
