/* How much a program that stands has read from a connection, and written to it: the kernel has counted. */
#define _GNU_SOURCE
#include "network.h"

#include <linux/rtnetlink.h>
#include <linux/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* As bits; the C library's header does not go together with the kernel's. */
enum state {
    ESTABLISHED = 1 << 1, SYN_SENT = 1 << 2, SYN_RECV = 1 << 3, FIN_WAIT1 = 1 << 4, FIN_WAIT2 = 1 << 5,
    CLOSE_WAIT = 1 << 8,
    MAY_WRITE = ESTABLISHED | SYN_SENT | SYN_RECV | CLOSE_WAIT,
    MAY_GET_MORE = ESTABLISHED | SYN_SENT | FIN_WAIT1 | FIN_WAIT2,
};

struct seen {
    enum state state; /* 0: there is none */
    bool is_held;
    uint64_t received, acknowledged;
    uint32_t unread, unacknowledged;
};

static union {
    struct nlmsghdr head;
    char octets[4096];
} answer;

static int netlink = -1;

static long ask(struct endpoint own, struct endpoint peer)
{
    struct tcp_lookup lookup = tcp_lookup_of(own, peer);
    lookup.request.idiag_ext = 1 << (INET_DIAG_INFO - 1);
    if (netlink < 0)
        netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    return write(netlink, &lookup, sizeof lookup) < 0 ? -1 : read(netlink, &answer, sizeof answer);
}

static struct seen look_at(struct endpoint own, struct endpoint peer)
{
    const struct inet_diag_msg *found = tcp_found_in(&answer.head, ask(own, peer));
    if (!found)
        return (struct seen){0};
    struct tcp_info info = {0};
    int left = (int)NLMSG_PAYLOAD(&answer.head, sizeof *found);
    for (const struct rtattr *more = (const void *)(found + 1); RTA_OK(more, left); more = RTA_NEXT(more, left))
        if (more->rta_type == INET_DIAG_INFO)
            memcpy(&info, RTA_DATA(more), RTA_PAYLOAD(more) < sizeof info ? RTA_PAYLOAD(more) : sizeof info);
    return (struct seen){1u << found->idiag_state, found->idiag_inode != 0, info.tcpi_bytes_received,
                         info.tcpi_bytes_acked, found->idiag_rqueue, found->idiag_wqueue};
}

/* The kernel reads the queues a moment before the counts: they go together if the counts were the same before that. */
static struct seen look_steadily(struct endpoint own, struct endpoint peer)
{
    for (struct seen before = look_at(own, peer), now;; before = now) {
        now = look_at(own, peer);
        if (now.state == before.state && now.received == before.received && now.acknowledged == before.acknowledged)
            return now;
    }
}

struct end_state state_of_end(const struct program_end *end)
{
    struct seen its = look_steadily(end->own, end->door);
    if (!its.state)
        return (struct end_state){.kind = look_at(end->door, end->own).state & MAY_GET_MORE ? END_UNKNOWN : END_CLOSED};
    if (!its.is_held)
        return (struct end_state){.kind = its.state & MAY_WRITE ? END_WAITING : END_CLOSED};
    return (struct end_state){
        its.state & MAY_WRITE ? END_OPEN : END_SHUT, its.received - its.unread, its.acknowledged + its.unacknowledged};
}

/* A kernel without tcp_diag answers as if there were no connection: so it is asked about a listener that there is. */
bool ends_can_be_seen(void)
{
    struct sockaddr_in address = {0};
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool listens = listen(listener, 1) == 0 && getsockname(listener, &address, &(socklen_t){sizeof address}) == 0;
    struct endpoint own = {.host.s6_addr = {[10] = 0xff, 0xff, 127, 0, 0, 1}, .port = address.sin_port};
    bool is_seen = listens && ask(own, (struct endpoint){.host = own.host}) > 0 &&
                   answer.head.nlmsg_type == SOCK_DIAG_BY_FAMILY;
    close(listener);
    close(netlink);
    netlink = -1;
    return is_seen;
}
