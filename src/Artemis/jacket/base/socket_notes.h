/* What the group knows about its IP sockets that the kernel does not report. Sockets are found by their inode. */
#ifndef CCR_JACKET_SOCKET_NOTES_H
#define CCR_JACKET_SOCKET_NOTES_H

#include <stdbool.h>
#include <stdint.h>

#define ALIASES_MOST 16384
#define IP_ADDRESS_BYTES 28 /* struct sockaddr_in6 */

enum socket_note {
    NOTE_SHUT_READ = 1, /* of a datagram socket */
    NOTE_SHUT_WRITE = 2,
    NOTE_FREEBIND = 4,  /* these options were on at some time, and a new bind may need them */
    NOTE_REUSEPORT = 8,
};

/* The addresses by which the program knows a connection that a restart could not recreate with them. */
struct socket_alias {
    uint32_t inode;
    uint32_t length; /* 0: there is no alias */
    uint8_t own[IP_ADDRESS_BYTES], peer[IP_ADDRESS_BYTES];
};

void socket_note(int64_t fd, uint32_t notes);
uint32_t socket_notes_of(uint64_t inode);

/* True if the option changes how a connection to a door behaves. That connection never leaves the machine. */
bool option_acts_at_door(int level, int name);
void socket_option_was_set(int level, int name);
/* True if this process has set an option that has no effect there. It may still read that option back. */
bool has_set_inert_option(void);

void socket_alias_add(int64_t fd, const struct socket_alias *alias);
/* NULL if the socket has none. */
const struct socket_alias *socket_alias_of(int64_t fd);

#endif
