/* TCP connections to the parts of the group on other nodes. */
#ifndef CCR_JACKET_FAR_CONNECTIONS_H
#define CCR_JACKET_FAR_CONNECTIONS_H

#include <linux/tcp.h>
#include "descriptors.h"
#include "endpoints.h"
#include "parts_network.h"

/* As the peer of a connection: another part, which saves and makes its own end. */
#define PEER_FAR (-3)

enum far_flags {
    FAR_CALLS = 1,         /* it is not made yet: nothing else is kept */
    FAR_HAS_GOT_END = 2,
    FAR_HAS_SHUT = 4,
    FAR_HAS_SENT_END = 8,
};

/* In SECTION_CHANNELS. The octets follow that are unread, then those that are sent, then those that wait to be. */
struct far_connection {
    uint32_t flags;
    uint32_t unread_from, sent_from; /* sequence numbers */
    uint32_t unread, sent, unsent;
    uint32_t options;                /* TCPI_OPT_* */
    uint32_t scales, segment_octets;
    uint32_t receive_buffer, send_buffer;
    struct tcp_repair_window window;
};

static inline bool is_of_parts(struct endpoint end)
{
    return IN6_IS_ADDR_V4MAPPED(&end.host) &&
           (__builtin_bswap32(end.host.s6_addr32[3]) & PARTS_NETMASK) == PARTS_NETWORK;
}

/* Whether the group has parts: elsewhere those addresses may be anybody's. */
bool has_parts_network(void);
bool leads_to_other_part(const struct descriptor *socket);
bool far_connection_save(struct descriptor *socket);
/* Refuses while there is an end that no process holds. */
bool far_ends_are_held(void);

#endif
