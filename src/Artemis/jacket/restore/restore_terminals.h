/* Pseudo-terminals in a restart. */
#ifndef CCR_JACKET_RESTORE_TERMINALS_H
#define CCR_JACKET_RESTORE_TERMINALS_H

#include "descriptors.h"

/* Before all other descriptors: the masters, with their old numbers in /dev/pts, and with what waited in them. */
void restore_masters(void);
long make_tty(const struct descriptor *descriptor);
/* One that is hung up. */
long make_lost_terminal(void);
/* When all ttys are open: shuts further ones out where the program had. */
void lock_terminals(void);

#endif
