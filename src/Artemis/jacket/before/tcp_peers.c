#define _GNU_SOURCE
#include "tcp_peers.h"
#include <netinet/in.h>
#include <netinet/tcp.h>
#include "common.h"
#include "outside.h"
#include "presence.h"
#include "syscalls.h"

union address {
    struct sockaddr_in6 six;
    struct sockaddr_in four;
};

/* The start of the kernel's struct tcp_info, which the C library's lacks. */
struct tcp_progress {
    uint8_t state;
    uint8_t others[119];
    uint64_t bytes_acked;
};

/* The state is 0 if it is no TCP socket. */
static struct tcp_progress progress_of(int fd)
{
    struct tcp_progress progress;
    progress.state = 0;
    progress.bytes_acked = 0;
    RAW(SYS_getsockopt, fd, IPPROTO_TCP, TCP_INFO, &progress, &(socklen_t){sizeof progress});
    return progress;
}

static bool is_internet(sa_family_t family)
{
    return family == AF_INET || family == AF_INET6;
}

/* The kernel connects to a local address from that same address, or within 127.0.0.0/8. */
static bool is_local(const union address *own, const union address *peer)
{
    if (peer->four.sin_family == AF_INET)
        return own->four.sin_addr.s_addr == peer->four.sin_addr.s_addr || (peer->four.sin_addr.s_addr & 0xff) == 127;
    const struct in6_addr *host = &peer->six.sin6_addr;
    return IN6_ARE_ADDR_EQUAL(&own->six.sin6_addr, host) || (IN6_IS_ADDR_V4MAPPED(host) && host->s6_addr[12] == 127);
}

/* SO_PEERNAME also answers while the connection is being made. */
static void read_ends(int fd, union address *own, union address *peer)
{
    socklen_t length = sizeof *own;
    RAW(SYS_getsockname, fd, own, &length);
    RAW(SYS_getsockopt, fd, SOL_SOCKET, SO_PEERNAME, peer, &length);
}

static bool take_counted(uint16_t port)
{
    uint16_t count = COMMON->connecting_to[port];
    while (count && !__sync_bool_compare_and_swap(&COMMON->connecting_to[port], count, count - 1))
        count = __atomic_load_n(&COMMON->connecting_to[port], __ATOMIC_SEQ_CST);
    return count;
}

uint16_t tcp_connecting(int fd, const struct sockaddr *address, socklen_t length)
{
    if (!jacket_is_on() || COMMON->has_own_network || !address || length < sizeof(struct sockaddr_in) ||
        progress_of(fd).state != TCP_CLOSE || !is_internet(address->sa_family))
        return 0;
    uint16_t port = ((const struct sockaddr_in *)address)->sin_port;
    __atomic_fetch_add(&COMMON->connecting_to[port], 1, __ATOMIC_SEQ_CST);
    return port;
}

void tcp_connected(int fd, uint16_t counted_port)
{
    if (!counted_port)
        return;
    struct tcp_progress progress = progress_of(fd);
    if (progress.state == TCP_CLOSE ? !progress.bytes_acked : tcp_leaves(fd))
        take_counted(counted_port);
}

bool tcp_leaves(int fd)
{
    union address own = {0};
    union address peer = {0};
    uint8_t state = COMMON->has_own_network ? 0 : progress_of(fd).state;
    if (!state || state == TCP_CLOSE) /* it was refused */
        return false;
    read_ends(fd, &own, &peer);
    return !COMMON->listens_on[peer.four.sin_port] || !is_local(&own, &peer);
}

void tcp_accepted(int fd, int listener)
{
    union address own = {0};
    union address peer = {0};
    if (COMMON->has_own_network)
        return;
    read_ends(fd, &own, &peer);
    bool may_be_local = !peer.four.sin_family /* it has gone already */ || is_local(&own, &peer);
    if (!is_internet(own.four.sin_family) || (may_be_local && take_counted(own.four.sin_port)))
        return;
    RAW(SYS_getsockname, listener, &own, &(socklen_t){sizeof own});
    outside_client_at((const struct sockaddr *)&own);
}
