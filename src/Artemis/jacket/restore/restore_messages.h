/* What waited in UNIX sockets comes last in a restart: it names other descriptors, and processes. */
#ifndef CCR_JACKET_RESTORE_MESSAGES_H
#define CCR_JACKET_RESTORE_MESSAGES_H

#include "descriptors.h"

/* One end of a pair of sockets; the other is kept until restore_messages, which closes it. */
long make_with_other_end(const struct descriptor *descriptor, int type);
long make_lost_socket(const struct descriptor *descriptor);
void restore_messages(void);

#endif
