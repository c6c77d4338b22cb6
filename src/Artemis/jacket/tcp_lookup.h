/* The question to the kernel about one end of a TCP connection. The jacket and the launcher both ask it. */
#ifndef CCR_JACKET_TCP_LOOKUP_H
#define CCR_JACKET_TCP_LOOKUP_H

#include <netinet/in.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>

/* In COMMON_FOLDER, where the group has a network of its own: there nobody but its door is on the other end. */
#define OWN_NETWORK_FILE "own-network"

#define TCP_STATE_LISTEN 10

/* Host and port of an IP socket, in one form for both families: IPv4 as IPv6 maps it. */
struct endpoint {
    struct in6_addr host;
    uint16_t port; /* in the network's order */
};

struct tcp_lookup {
    struct nlmsghdr head;
    struct inet_diag_req_v2 request;
};

/* Where there is no such connection, the answer is an error, or tells of who listens at that address. */
static inline struct tcp_lookup tcp_lookup_of(struct endpoint own, struct endpoint peer)
{
    int first = IN6_IS_ADDR_V4MAPPED(&own.host) ? 3 : 0;
    struct tcp_lookup lookup = {
        {.nlmsg_len = sizeof lookup, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST},
        {.sdiag_family = first ? AF_INET : AF_INET6, .sdiag_protocol = IPPROTO_TCP, .idiag_states = ~0u,
         .id = {.idiag_sport = own.port, .idiag_dport = peer.port,
                .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}}};
    for (int i = first; i < 4; i++) {
        lookup.request.id.idiag_src[i - first] = own.host.s6_addr32[i];
        lookup.request.id.idiag_dst[i - first] = peer.host.s6_addr32[i];
    }
    return lookup;
}

/* Null: there is no such connection. */
static inline const struct inet_diag_msg *tcp_found_in(const struct nlmsghdr *answer, long octets)
{
    const struct inet_diag_msg *found = NLMSG_DATA(answer);
    return octets >= (long)NLMSG_LENGTH(sizeof *found) && answer->nlmsg_type == SOCK_DIAG_BY_FAMILY &&
           found->idiag_state != TCP_STATE_LISTEN ? found : 0;
}

#endif
