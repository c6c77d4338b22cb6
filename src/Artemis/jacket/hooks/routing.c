#define _GNU_SOURCE
#include "routing.h"
#include "real.h"
#include "common.h"
#include "door_routes.h"
#include "syscalls.h"
#include "text.h"

/* 0: there is no such door. */
static uint16_t door_port(const struct in6_addr *host, uint16_t port)
{
    char folder[GROUP_PATH_BYTES], path[GROUP_PATH_BYTES + 80], target[8] = "";
    in_group_folder(folder, COMMON_FOLDER DOOR_ROUTE);
    struct writer writer = write_to(path, sizeof path);
    write_text(&writer, folder);
    write_number(&writer, __builtin_bswap16(port), 10);
    for (unsigned i = 0; i < sizeof host->s6_addr; i++) {
        write_text(&writer, "-");
        write_number(&writer, host->s6_addr[i], 10);
    }
    RAW(SYS_readlink, path, target, sizeof target - 1);
    const char *at = target;
    return __builtin_bswap16((uint16_t)read_number(&at, 10));
}

const struct sockaddr *routed(const struct sockaddr *address, socklen_t length, struct sockaddr_storage *room)
{
    if (!jacket_is_on() || !COMMON->has_own_network || !address || length < sizeof(struct sockaddr_in) ||
        length > sizeof *room || (address->sa_family != AF_INET && address->sa_family != AF_INET6))
        return address;
    union {
        struct sockaddr_storage any;
        struct sockaddr_in four;
        struct sockaddr_in6 six;
    } to = {0};
    copy_octets(&to, address, length);
    struct in6_addr mapped = {.s6_addr32 = {0, 0, __builtin_bswap32(0xffff), to.four.sin_addr.s_addr}};
    struct in6_addr host = address->sa_family == AF_INET ? mapped : to.six.sin6_addr;
    uint32_t four = IN6_IS_ADDR_V4MAPPED(&host) ? __builtin_bswap32(host.s6_addr32[3]) : 0;
    bool is_named = (four & NAMED_HOSTS_MASK) == NAMED_HOSTS;
    if (!is_named && (four >> 24 == IN_LOOPBACKNET || IN6_IS_ADDR_LOOPBACK(&host)))
        return address;
    /* Port 0 refuses the connection. Without a door, a named host's port might be that of a member's listener. */
    to.four.sin_port = door_port(&host, to.four.sin_port);
    if (!to.four.sin_port && !is_named)
        return address;
    mapped.s6_addr32[3] = __builtin_bswap32(INADDR_LOOPBACK);
    if (address->sa_family == AF_INET)
        to.four.sin_addr.s_addr = mapped.s6_addr32[3];
    else
        to.six.sin6_addr = mapped;
    copy_octets(room, &to, length);
    return (const struct sockaddr *)room;
}
