/* What of its descriptors is a member's own, and not the open file's: the flag of each number, and POSIX locks. */
#ifndef CCR_JACKET_NUMBERS_H
#define CCR_JACKET_NUMBERS_H

#include <stdbool.h>
#include "wire.h"

#define SECTION_NUMBERS SECTION_CHANNELS /* in the head of one of several */

struct number {
    int32_t fd;
    uint32_t flags; /* F_GETFD */
};

bool numbers_save(void);

#endif
