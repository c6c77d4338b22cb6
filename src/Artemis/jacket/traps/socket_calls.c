/* Calls on sockets: the counterpart of hooks/sockets.c and hooks/channels.c. Reads and writes are not trapped. */
#define _GNU_SOURCE
#include <netinet/in.h>
#include "accepting.h"
#include "call.h"
#include "ccr_guard.h"
#include "outside.h"
#include "presence.h"
#include "process_table.h"
#include "routing.h"
#include "shared_with_traps.h"
#include "socket_notes.h"
#include "tcp_peers.h"
#include "text.h"
#include "udp_peers.h"

/* Go listens with Multipath TCP since 1.24, and falls back to TCP. Only that can be saved. */
static long hide_multipath(struct call *call)
{
    (void)call;
    return -EPROTONOSUPPORT;
}

static long accept_connection(struct call *call)
{
    struct sockaddr *address = (struct sockaddr *)call->argument[1];
    socklen_t *length = (socklen_t *)call->argument[2], room = address && length ? *length : 0;
    long fd = perform(call);
    if (fd < 0)
        return fd;
    int flags = call->number == SYS_accept4 ? (int)call->argument[3] : 0;
    return accepted((int)fd, (int)call->argument[0], address, length, room, flags);
}

static long connect_socket(struct call *call)
{
    int fd = (int)call->argument[0];
    uint64_t generation = jacket_generation();
    struct sockaddr_storage room;
    call->argument[1] = (long)routed((const struct sockaddr *)call->argument[1], (socklen_t)call->argument[2], &room);
    uint16_t port = tcp_connecting(fd, (const struct sockaddr *)call->argument[1], (socklen_t)call->argument[2]);
    long result = perform(call);
    tcp_connected(fd, port);
    udp_bound(fd);
    udp_sending(fd, 0, 0); /* the writes of such code are not trapped */
    if ((result == 0 || result == -EINPROGRESS || result == -EINTR) && jacket_is_on() &&
        !ccr_guard_allows(fd, (const struct sockaddr *)call->argument[1], (socklen_t)call->argument[2])) {
        RAW(SYS_shutdown, fd, SHUT_RDWR);
        return -EACCES;
    }
    return result == -EISCONN && jacket_generation() != generation ? 0 : result; /* a restart has connected it */
}

static long listen_on(struct call *call)
{
    if (!jacket_is_on())
        return perform(call);
    ccr_guard_listening((int)call->argument[0]);
    listening((int)call->argument[0]);
    long result = perform(call);
    ccr_guard_listening((int)call->argument[0]); /* an unbound socket has a port only now */
    if (result == 0)
        process_serves((int)call->argument[0], ROLE_LISTENER);
    return result;
}

static long shut_down(struct call *call)
{
    note_shutdown((int)call->argument[0], (int)call->argument[1]);
    return perform(call);
}

static long set_option(struct call *call)
{
    const long *a = call->argument;
    long result = perform(call);
    if (result == 0)
        note_socket_option((int)a[0], (int)a[1], (int)a[2], (const void *)a[3], (socklen_t)a[4]);
    return result;
}

static long get_address(struct call *call)
{
    socklen_t *length = (socklen_t *)call->argument[2], room = length ? *length : 0;
    long result = perform(call);
    const struct socket_alias *alias = result == 0 && jacket_is_on() ? socket_alias_of((int)call->argument[0]) : 0;
    if (alias && length) {
        copy_octets((void *)call->argument[1], call->number == SYS_getsockname ? alias->own : alias->peer,
                    room < alias->length ? room : alias->length);
        *length = alias->length;
    }
    return result;
}

static long send_to_address(struct call *call)
{
    udp_sending((int)call->argument[0], (const struct sockaddr *)call->argument[4], (socklen_t)call->argument[5]);
    long result = perform(call);
    if (result >= 0)
        outside_sending((const struct sockaddr *)call->argument[4], (socklen_t)call->argument[5]);
    return result;
}

static long send_messages(struct call *call)
{
    const struct mmsghdr *messages = (const struct mmsghdr *)call->argument[1]; /* each begins with a msghdr */
    if (!messages)
        return perform(call);
    unsigned count = call->number == SYS_sendmmsg ? (unsigned)call->argument[2] : 1;
    for (unsigned i = 0; i < count; i++)
        udp_sending((int)call->argument[0], messages[i].msg_hdr.msg_name, messages[i].msg_hdr.msg_namelen);
    long result = perform(call), sent = call->number == SYS_sendmmsg ? result : result >= 0;
    for (long i = 0; i < sent; i++)
        outside_sending(messages[i].msg_hdr.msg_name, messages[i].msg_hdr.msg_namelen);
    return result;
}

const struct rule socket_rules[] = {
    TRAP_IF(socket, hide_multipath, IF_EQUAL, 2, IPPROTO_MPTCP),
    TRAP(accept4, accept_connection), TRAP(accept, accept_connection), TRAP(connect, connect_socket),
    TRAP(listen, listen_on), TRAP(shutdown, shut_down), TRAP_IF(setsockopt, set_option, IF_EQUAL, 2, SO_REUSEPORT),
    TRAP_IF(setsockopt, set_option, IF_EQUAL, 1, IPPROTO_IP),
    TRAP_IF(setsockopt, set_option, IF_EQUAL, 1, IPPROTO_IPV6),
    TRAP_IF(getsockname, get_address, IF_PORTS_MOVED), TRAP_IF(getpeername, get_address, IF_PORTS_MOVED),
    TRAP_IF(sendto, send_to_address, IF_ANY_BIT, 5, ~0u), TRAP(sendmsg, send_messages), TRAP(sendmmsg, send_messages),
    {0},
};
