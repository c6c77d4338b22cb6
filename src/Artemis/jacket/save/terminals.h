/* Pseudo-terminals whose master the group holds; the other end, in /dev/pts, is the tty. Only process 1 saves them. */
#ifndef CCR_JACKET_TERMINALS_H
#define CCR_JACKET_TERMINALS_H

#include <sys/stat.h>
#include <sys/sysmacros.h>
#include "descriptors.h"

#define CONTROLLING_TERMINAL makedev(5, 0)
#define TERMINAL_MAKER makedev(5, 2)
#define TTY_MAJOR 136

static inline bool is_tty(uint64_t device)
{
    return major(device) >= TTY_MAJOR && major(device) < TTY_MAJOR + 8;
}

/* When all descriptors are known: which tty belongs to which master, and what each terminal holds. */
bool terminals_save(void);

#endif
