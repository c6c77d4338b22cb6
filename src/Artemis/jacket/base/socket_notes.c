#define _GNU_SOURCE
#include "socket_notes.h"
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include "common.h"
#include "syscalls.h"

#define PROBES_MOST 256

/* Older headers lack these. */
enum { TIMESTAMPS_NS = 35, TIMESTAMPING = 37, ZERO_COPY = 60, BUFFERS_SET = 72 };
enum { TCP_LOW_WATER = 25, TCP_QUEUE_TOLD = 36 };

static bool has_inert_option;

static uint32_t socket_inode(int64_t fd)
{
    struct stat file = {0};
    return RAW(SYS_fstat, fd, &file) == 0 && S_ISSOCK(file.st_mode) ? (uint32_t)file.st_ino : 0;
}

/* The low bits of the inode select the entry. There the notes take their place. */
uint32_t socket_notes_of(uint64_t inode)
{
    uint32_t entry = COMMON->socket_notes[inode % SOCKETS_KNOWN];
    return entry / SOCKETS_KNOWN == inode / SOCKETS_KNOWN ? entry % SOCKETS_KNOWN : 0;
}

void socket_note(int64_t fd, uint32_t notes)
{
    uint32_t inode = socket_inode(fd), index = inode % SOCKETS_KNOWN;
    COMMON->socket_notes[index] = (inode - index) | socket_notes_of(inode) | notes;
}

bool option_acts_at_door(int level, int name)
{
    if (level == IPPROTO_TCP)
        return name == TCP_NODELAY || name == TCP_CORK || name == TCP_KEEPIDLE || name == TCP_KEEPINTVL ||
               name == TCP_KEEPCNT || name == TCP_USER_TIMEOUT || name == TCP_LOW_WATER || name == TCP_QUEUE_TOLD;
    return level == SOL_SOCKET &&
           (name == BUFFERS_SET || name == SO_SNDBUF || name == SO_RCVBUF || name == SO_KEEPALIVE ||
            name == SO_OOBINLINE || name == SO_RCVLOWAT || name == SO_TIMESTAMP || name == TIMESTAMPS_NS ||
            name == TIMESTAMPING || name == ZERO_COPY || name == SO_LINGER || name == SO_RCVTIMEO ||
            name == SO_SNDTIMEO);
}

void socket_option_was_set(int level, int name)
{
    bool is_for_bind = (level == SOL_SOCKET && (name == SO_REUSEADDR || name == SO_REUSEPORT)) ||
                       (level == IPPROTO_IPV6 && name == IPV6_V6ONLY);
    if (!is_for_bind && !option_acts_at_door(level, name))
        has_inert_option = true;
}

bool has_set_inert_option(void)
{
    return has_inert_option;
}

/* The socket's entry, or a free one, or NULL. */
static struct socket_alias *entry_for(uint32_t inode)
{
    for (uint32_t i = 0; i < PROBES_MOST; i++) {
        struct socket_alias *entry = &COMMON->aliases[(inode * 40503u + i) % ALIASES_MOST];
        if (!entry->length || entry->inode == inode)
            return entry;
    }
    return 0;
}

void socket_alias_add(int64_t fd, const struct socket_alias *alias)
{
    uint32_t inode = socket_inode(fd);
    struct socket_alias *entry = entry_for(inode);
    if (!entry)
        return;
    copy_octets(entry, alias, sizeof *entry);
    entry->inode = inode;
    COMMON->has_aliases = 1;
}

const struct socket_alias *socket_alias_of(int64_t fd)
{
    const struct socket_alias *entry = COMMON->has_aliases ? entry_for(socket_inode(fd)) : 0;
    return entry && entry->length ? entry : 0;
}
