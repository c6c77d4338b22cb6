/* What each kind of descriptor needs to be told of when it is saved. */
#ifndef CCR_JACKET_DESCRIPTOR_KINDS_H
#define CCR_JACKET_DESCRIPTOR_KINDS_H

#include "descriptors.h"
#include "text.h"

const char *descriptor_info(int fd);
/* Sets the type and what goes with it; fails in words for what cannot be saved. link: what /proc/self/fd shows. */
bool descriptor_classify(struct descriptor *descriptor, const char *link, const char *info);
/* Looks at all descriptors of one file together: the ends of a pipe. */
bool descriptor_group(struct descriptor *first, uint64_t count);
/* A file about one process. link: as above. */
bool is_of_process(const char *link);

static inline bool is_pidfd(const char *link)
{
    return text_equal(link, "anon_inode:[pidfd]") || text_starts(link, "pidfd:[");
}

bool locks_save(const struct descriptor *descriptor, const char *info);
bool epoll_save(const struct descriptor *descriptor, const char *info);
bool inotify_save(const struct descriptor *descriptor, const char *info);
/* Finds the paths of what inotify watches among what the program has open. */
bool watches_resolve(void);
bool socket_save(struct descriptor *descriptor, const char *info);
bool pipe_save(struct descriptor *descriptor);
bool unix_socket_save(struct descriptor *descriptor, bool connected);
/* When the program's other sockets are known: those of them that wait to be accepted. */
bool unix_listener_save(struct descriptor *listener);
/* What waits in a UNIX or TCP socket. */
bool messages_save(struct descriptor *descriptor);
/* TCP connections within the program. */
bool own_connections_save(void);
/* Whether a connection within this machine is over, and holds a port still. */
bool port_lingers(uint16_t port);
/* What waits in a UDP socket, and was sent on this machine. */
bool datagrams_save(struct descriptor *descriptor);
/* Which sockets are the two ends of one connection within the program. */
bool pairs_resolve(void);

#endif
