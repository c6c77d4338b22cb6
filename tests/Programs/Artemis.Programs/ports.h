/* Ports for programs that are killed and restarted. Another test could get an ephemeral port meanwhile. */
#ifndef CCR_ARTEMIS_PORTS_H
#define CCR_ARTEMIS_PORTS_H

#include "program.h"

#include <netinet/in.h>

/* No other test uses these. */
enum { FIRST_PORT = 3400, PORT_COUNT = 1500 };

/* Binds the socket to a free port below the ephemeral ones. The address gets that port, in either family. */
static inline void bind_to_kept_port(int fd, void *address, socklen_t octets)
{
    uint64_t start = now_ns() / 1000;
    for (unsigned tried = 0; tried < PORT_COUNT; tried++) {
        in_port_t port = htons((uint16_t)(FIRST_PORT + (start + tried) % PORT_COUNT));
        memcpy((char *)address + sizeof(sa_family_t), &port, sizeof port);
        if (bind(fd, (const struct sockaddr *)address, octets) == 0)
            return;
        MUST(errno == EADDRINUSE);
    }
    wrong("no port is free");
}

#endif
