/* The ends of IP sockets, as the jacket saves and compares them. */
#ifndef CCR_JACKET_ENDPOINTS_H
#define CCR_JACKET_ENDPOINTS_H

#include <netinet/in.h>
#include "tcp_lookup.h"
#include "text.h"

/* As the peer of a connection: the group's door, which keeps what is on its way, and takes the connection up again. */
#define PEER_DOOR (-2)

static inline struct endpoint endpoint_from(int family, const void *host, uint16_t port)
{
    struct endpoint end = {.host.s6_addr[10] = 0xff, .host.s6_addr[11] = 0xff, .port = port};
    size_t octets = family == AF_INET6 ? 16 : 4;
    copy_octets(end.host.s6_addr + 16 - octets, host, octets);
    return end;
}

union ip_address {
    struct sockaddr_in four;
    struct sockaddr_in6 six;
};

static inline union ip_address ip_address_in(const void *octets)
{
    union ip_address address;
    copy_octets(&address, octets, sizeof address);
    return address;
}

static inline struct endpoint endpoint_of(const void *octets)
{
    union ip_address at = ip_address_in(octets);
    return at.six.sin6_family == AF_INET6 ? endpoint_from(AF_INET6, &at.six.sin6_addr, at.six.sin6_port)
                                          : endpoint_from(AF_INET, &at.four.sin_addr, at.four.sin_port);
}

static inline bool same_host(struct endpoint one, struct endpoint other)
{
    return same_octets(&one.host, &other.host, sizeof one.host);
}

static inline bool same_endpoint(struct endpoint one, struct endpoint other)
{
    return one.port == other.port && same_host(one, other);
}

static inline bool is_any_host(struct endpoint end)
{
    return IN6_IS_ADDR_UNSPECIFIED(&end.host) || (IN6_IS_ADDR_V4MAPPED(&end.host) && !end.host.s6_addr32[3]);
}

static inline bool is_loopback(struct endpoint end)
{
    return IN6_IS_ADDR_LOOPBACK(&end.host) || (IN6_IS_ADDR_V4MAPPED(&end.host) && end.host.s6_addr[12] == 127);
}

static inline bool is_within_machine(struct endpoint own, struct endpoint peer)
{
    return is_loopback(own) || is_loopback(peer) || same_host(own, peer);
}

/* In SECTION_CHANNELS, of a UDP socket. Its octets follow, filled up to 8. */
struct datagram {
    uint32_t length;
    union ip_address sender;
};

#endif
