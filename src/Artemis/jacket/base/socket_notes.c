#define _GNU_SOURCE
#include "socket_notes.h"
#include <sys/stat.h>
#include "common.h"
#include "syscalls.h"

#define PROBES_MOST 256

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
