/* What of its descriptors is a member's own, and not the open file's: the flag of each number, and POSIX locks. */
#ifndef CCR_JACKET_NUMBERS_H
#define CCR_JACKET_NUMBERS_H

#include <stdbool.h>
#include "wire.h"

#define SECTION_NUMBERS SECTION_CHANNELS /* in the head of one of several */

struct number {
    int32_t fd;
    uint16_t flags;         /* F_GETFD */
    uint16_t is_of_process; /* DESCRIPTOR_OF_PROCESS */
};

bool numbers_save(void);

#endif
