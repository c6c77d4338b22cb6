/* Which name a file has: the kernel tells files by their numbers, and names change. */
#ifndef CCR_JACKET_NAMES_H
#define CCR_JACKET_NAMES_H

#include <stdbool.h>
#include <stdint.h>

/* Whether this file stands under the name; a link is a file itself. */
bool leads_to(const char *path, uint64_t device, uint64_t inode);

/*
 * Another name of the file in the folder where it had the one given, put in the place of that. Only the bits of the
 * mask are compared: some parts of the kernel tell no more of an inode's number. False: there is none.
 */
bool find_other_name(char *path, uint64_t inode, uint64_t mask);

/* The folder from which a socket was bound by a relative name: noted, told by the socket's inode (0: not known). */
void bound_from_here(int socket);
const char *bound_from(uint64_t socket_inode);

/* Visits the names in a folder of /proc that are numbers; false, with the failure noted, if that or a visit fails. */
bool each_number_in(const char *path, bool (*visit)(uint32_t number, void *with), void *with);

#endif
