#define _GNU_SOURCE
#include "udp_peers.h"
#include <netinet/in.h>
#include "common.h"
#include "outside.h"
#include "presence.h"
#include "syscalls.h"

enum { DNS_PORT = 53, LOOPBACK_NETWORK = 127 };

static bool is_watched(int fd)
{
    int protocol = 0;
    if (!COMMON->has_own_network && !COMMON->has_sent_datagram)
        RAW(SYS_getsockopt, fd, SOL_SOCKET, SO_PROTOCOL, &protocol, &(socklen_t){sizeof protocol});
    return protocol == IPPROTO_UDP;
}

/* IPv4 has the family and the port at the same places. */
static struct sockaddr_in6 note_port(int fd)
{
    struct sockaddr_in6 own = {0};
    RAW(SYS_getsockname, fd, &own, &(socklen_t){sizeof own});
    __atomic_fetch_or(&COMMON->udp_ports[own.sin6_port / 64], 1ULL << (own.sin6_port % 64U), __ATOMIC_SEQ_CST);
    return own;
}

static bool read_peer(int fd, struct sockaddr_in6 *peer)
{
    return RAW(SYS_getpeername, fd, peer, &(socklen_t){sizeof *peer}) == 0;
}

void udp_bound(int fd)
{
    struct sockaddr_in6 peer;
    if (!arena_stands || !COMMON->is_begun || !is_watched(fd))
        return;
    note_port(fd);
    if (read_peer(fd, &peer) && peer.sin6_port != __builtin_bswap16(DNS_PORT))
        COMMON->has_connected_udp = 1;
}

static bool is_loopback(const struct sockaddr *address)
{
    if (address->sa_family == AF_INET) {
        const struct in_addr *host = &((const struct sockaddr_in *)address)->sin_addr;
        return !host->s_addr || *(const uint8_t *)host == LOOPBACK_NETWORK;
    }
    const struct in6_addr *host = &((const struct sockaddr_in6 *)address)->sin6_addr;
    return IN6_IS_ADDR_LOOPBACK(host) || IN6_IS_ADDR_UNSPECIFIED(host) ||
           (IN6_IS_ADDR_V4MAPPED(host) && host->s6_addr[12] == LOOPBACK_NETWORK);
}

static void note_destination(int fd, const struct sockaddr *address)
{
    struct sockaddr_in6 own = note_port(fd);
    if (!own.sin6_port) { /* the send would bind it, and a reply could come before the port is noted */
        RAW(SYS_bind, fd, &own, sizeof own);
        note_port(fd);
    }
    uint16_t port = ((const struct sockaddr_in *)address)->sin_port;
    bool is_own_port = COMMON->udp_ports[port / 64] & (1ULL << (port % 64U));
    if (port == __builtin_bswap16(DNS_PORT) || (is_own_port && is_loopback(address)))
        return;
    outside_datagram(address);
    COMMON->has_sent_datagram = 1;
}

static bool is_internet(const struct sockaddr *address, socklen_t length)
{
    return length >= sizeof(struct sockaddr_in) &&
           (address->sa_family == AF_INET || (address->sa_family == AF_INET6 && length >= sizeof(struct sockaddr_in6)));
}

void udp_sending(int fd, const struct sockaddr *address, socklen_t length)
{
    struct sockaddr_in6 peer;
    if (!jacket_is_on())
        return;
    if (address && is_internet(address, length) && is_watched(fd))
        note_destination(fd, address);
    else if (!address && COMMON->has_connected_udp && is_watched(fd) && read_peer(fd, &peer))
        note_destination(fd, (const struct sockaddr *)&peer);
}
