/*
 * Connections of the program to itself over TCP. Those that lead outside come back at their end, as after a crash of
 * the other side; here the other side is the program, which could not have crashed alone.
 */
#define _GNU_SOURCE
#include <netinet/in.h>
#include <sys/socket.h>
#include "arena.h"
#include "descriptor_kinds.h"
#include "holdings.h"
#include "syscalls.h"
#include "text.h"

#define PORTS 65536

/* Family, port and address: a socket's own, or its peer's. */
struct end {
    uint16_t port;
    uint8_t host[16];
};

static struct end end_of(const uint8_t *address)
{
    const struct sockaddr_in *four = (const struct sockaddr_in *)address;
    const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)address;
    struct end end = {.port = four->sin_port};
    if (four->sin_family == AF_INET6)
        copy_octets(end.host, &six->sin6_addr, sizeof end.host);
    else
        copy_octets(end.host, &four->sin_addr, sizeof four->sin_addr);
    return end;
}

static bool is_tcp(const struct descriptor *one)
{
    return one->same_as < 0 && one->protocol == IPPROTO_TCP &&
           (one->type == DESCRIPTOR_LISTENER || one->type == DESCRIPTOR_LOST_SOCKET);
}

/* One that is connected within this machine, to a port that the program has. */
static bool leads_here(const struct descriptor *one, const struct descriptor *all, const uint32_t *by_port)
{
    struct end own = end_of(one->address), peer = end_of(one->peer_address);
    if (one->type != DESCRIPTOR_LOST_SOCKET || !peer.port || !same_octets(own.host, peer.host, sizeof own.host))
        return false;
    uint32_t place = by_port[peer.port];
    return place && (all[place - 1].type == DESCRIPTOR_LISTENER ||
                     end_of(all[place - 1].peer_address).port == own.port);
}

/* Many connections have a listener's port: that one is remembered. */
bool own_connections_refuse(void)
{
    const struct descriptor *all = TABLE_AT(SECTION_DESCRIPTORS, struct descriptor);
    uint64_t count = TABLE_COUNT_OF(SECTION_DESCRIPTORS, struct descriptor);
    table_clear(SCRATCH_SORT);
    uint32_t *by_port = table_add(SCRATCH_SORT, PORTS * sizeof *by_port);
    for (uint64_t i = 0; by_port && i < count; i++) {
        uint32_t *place = is_tcp(&all[i]) ? &by_port[end_of(all[i].address).port] : 0;
        if (place && (!*place || all[i].type == DESCRIPTOR_LISTENER))
            *place = (uint32_t)i + 1;
    }
    for (uint64_t i = 0; by_port && i < count; i++)
        if (is_tcp(&all[i]) && leads_here(&all[i], all, by_port))
            return fail_number(FAILURE_UNSUPPORTED, "Socket ", blame(all[i].fd),
                               " of the program is a TCP connection to itself, which cannot be saved: close it.");
    return by_port != 0;
}
