/* What a restart makes again between this part of a group and those on other nodes. */
#ifndef CCR_JACKET_RESTORE_FAR_H
#define CCR_JACKET_RESTORE_FAR_H

#include "far_connections.h"

void restore_far_connection(const struct descriptor *one);
/* Lets a datagram arrive again that came from an address of the parts' network. */
void restore_far_datagram(const struct datagram *datagram, struct endpoint to);

#endif
