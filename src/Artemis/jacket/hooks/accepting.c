#define _GNU_SOURCE
#include "accepting.h"
#include "real.h"
#include "common.h"
#include "outside.h"
#include "passing.h"
#include "process_table.h"
#include "syscalls.h"
#include "tcp_buffers.h"
#include "tcp_peers.h"

static void note_hook(int listener)
{
    struct stat file;
    if (RAW(SYS_fstat, listener, &file) == 0)
        COMMON->accepts_by_hook[file.st_ino % SOCKETS_KNOWN] = 1;
}

void listening(int fd)
{
    if (COMMON->has_own_network && socket_get(fd, SOL_SOCKET, SO_DOMAIN) == AF_UNIX)
        note_hook(fd);
}

int accepted(int fd, int listener, struct sockaddr *address, socklen_t *octets, socklen_t room, int flags)
{
    struct ucred peer;
    if (fd < 0 || !jacket_is_on())
        return fd;
    if ((room >= sizeof address->sa_family && address->sa_family != AF_UNIX) ||
        RAW(SYS_getsockopt, fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer}) < 0 || peer.uid == -1u) {
        process_serves(fd, ROLE_WORKER); /* only a UNIX socket has a user at its other end */
        tcp_accepted(fd, listener);
        return fd;
    }
    note_hook(listener);
    if (!peer.pid)
        outside_accepted(fd);
    long inner = peer.pid == 1 ? passed_descriptor(fd) : -1;
    if (inner < 0)
        return fd;
    RAW(SYS_fcntl, inner, F_SETFL, flags & SOCK_NONBLOCK);
    RAW(SYS_dup3, inner, fd, flags & SOCK_CLOEXEC);
    RAW(SYS_close, inner);
    if (address) {
        *octets = room;
        RAW(SYS_getpeername, fd, address, octets);
    }
    return fd;
}
