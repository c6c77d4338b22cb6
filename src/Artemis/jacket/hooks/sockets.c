/* State of sockets that the kernel does not report, or that a restart cannot give back to it (base/socket_notes.h). */
#define _GNU_SOURCE
#include "real.h"
#include "shared_with_traps.h"
#include "accepting.h"
#include "ccr_guard.h"
#include "process_table.h"
#include "socket_notes.h"
#include "syscalls.h"
#include "text.h"

void note_shutdown(int fd, int how)
{
    int type = 0;
    if (jacket_is_on() && (unsigned)how <= SHUT_RDWR)
        RAW(SYS_getsockopt, fd, SOL_SOCKET, SO_TYPE, &type, &(socklen_t){sizeof type});
    if (type == SOCK_DGRAM) /* it takes effect even where it fails with ENOTCONN */
        socket_note(fd, (uint32_t)how + 1);
}

HOOK int shutdown(int fd, int how)
{
    note_shutdown(fd, how);
    return real()->shutdown(fd, how);
}

HOOK int listen(int fd, int backlog)
{
    if (jacket_is_on()) { /* before any client can connect */
        ccr_guard_listening(fd);
        listening(fd);
    }
    int result = real()->listen(fd, backlog);
    if (jacket_is_on()) /* an unbound socket has a port only now */
        ccr_guard_listening(fd);
    if (result == 0)
        process_serves(fd, ROLE_LISTENER);
    return result;
}

static int give_address(const uint8_t *from, socklen_t length, struct sockaddr *to, socklen_t *room)
{
    copy_octets(to, from, *room < length ? *room : length);
    *room = length;
    return 0;
}

HOOK int getsockname(int fd, struct sockaddr *address, socklen_t *room)
{
    const struct socket_alias *alias = jacket_is_on() ? socket_alias_of(fd) : NULL;
    return alias ? give_address(alias->own, alias->length, address, room) : real()->getsockname(fd, address, room);
}

HOOK int getpeername(int fd, struct sockaddr *address, socklen_t *room)
{
    const struct socket_alias *alias = jacket_is_on() ? socket_alias_of(fd) : NULL;
    if (!alias)
        return real()->getpeername(fd, address, room);
    int result = real()->getpeername(fd, address, &(socklen_t){0}); /* it may no longer be connected */
    return result ? result : give_address(alias->peer, alias->length, address, room);
}
