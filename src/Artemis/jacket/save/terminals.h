/* Pseudo-terminals whose master the group holds. Only process 1 saves them. */
#ifndef CCR_JACKET_TERMINALS_H
#define CCR_JACKET_TERMINALS_H

#include <sys/stat.h>
#include <sys/sysmacros.h>
#include "descriptors.h"

#define CONTROLLING_TERMINAL makedev(5, 0)
#define TERMINAL_MAKER makedev(5, 2)
#define SLAVE_MAJOR 136

static inline bool is_slave(uint64_t device)
{
    return major(device) >= SLAVE_MAJOR && major(device) < SLAVE_MAJOR + 8;
}

/* When all descriptors are known: which slave belongs to which master, and what each terminal holds. */
bool terminals_save(void);

#endif
