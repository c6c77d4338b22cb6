/*
 * Connections that wait at a UNIX listener. What their clients have written can be seen only by who accepts them, and
 * nobody can put one back. So process 1 accepts each, and connects in its place with a socket that holds it; the hook
 * of accept takes it out. A listener's content in SECTION_CHANNELS is an i64 for each of them.
 */
#ifndef CCR_JACKET_UNACCEPTED_H
#define CCR_JACKET_UNACCEPTED_H

#include "descriptors.h"

/* Adds them to SECTION_DESCRIPTORS. */
bool unaccepted_save(struct descriptor *listener, uint32_t count, uint32_t backlog);

/* A socket that is connected to a UNIX socket with a name, and does not block; or -errno. strings: SECTION_STRINGS. */
long connected_to(const struct descriptor *named, const char *strings);
/* Sets where a socket with a name is reached; the answer is a descriptor to be closed afterwards, or negative. */
long address_of(const struct descriptor *named, const char *strings, uint8_t *address, uint32_t *length);

#endif
