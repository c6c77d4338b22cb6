/* What waits in a UNIX socket, as SECTION_CHANNELS has it. */
#ifndef CCR_JACKET_MESSAGES_H
#define CCR_JACKET_MESSAGES_H

#include <sys/socket.h>
#include "descriptors.h"

#define RIGHTS_MOST 253 /* in one message */

/* There follow: an i32 for each descriptor that it carries, the sender's name, its octets; all filled up to 8. */
struct message {
    uint32_t length;
    uint32_t rights;
    uint32_t name_length; /* of a datagram */
    int32_t sender;       /* the descriptor of that name, or -1 */
    struct ucred from;    /* where the socket asks for it (SO_PASSCRED); else its pid is 0 */
    uint32_t padding;
};

static inline const uint8_t *message_name(const struct message *message)
{
    return (const uint8_t *)(message + 1) + message->rights * sizeof(int32_t);
}

static inline uint64_t message_octets(const struct message *message)
{
    return (sizeof *message + message->rights * sizeof(int32_t) + message->name_length + message->length + 7) & ~7ull;
}

/* When all descriptors are known: which of them has sent each datagram that has a name. */
bool senders_resolve(void);

#endif
