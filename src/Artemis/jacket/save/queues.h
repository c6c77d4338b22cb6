/* POSIX message queues. Only process 1 saves them. */
#ifndef CCR_JACKET_QUEUES_H
#define CCR_JACKET_QUEUES_H

#include "descriptors.h"

/* In SECTION_CHANNELS, of the first descriptor of a queue. Its octets follow, filled up to 8. */
struct queued {
    uint32_t length;
    uint32_t priority;
};

static inline uint64_t queued_octets(const struct queued *one)
{
    return sizeof *one + ((one->length + 7ull) & ~7ull);
}

/* Adds those to SECTION_DESCRIPTORS that the group has made: they may be closed, and hold messages still. */
bool queues_adopt(void);
/* With the first of its descriptors. */
bool queue_save(struct descriptor *first);
/* Sends messages again, for as long as there is room; how many octets of them. */
uint64_t queue_fill(long fd, const uint8_t *messages, uint64_t length);

#endif
