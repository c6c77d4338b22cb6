/* The jacket's own environment variables: taken out of the program's sight, and given to what it executes. */
#ifndef CCR_JACKET_PRELOAD_H
#define CCR_JACKET_PRELOAD_H

#include <stdbool.h>
#include <stddef.h>

/*
 * How much room an environment needs with the jacket's variables; 0 if it gets none, because there is no jacket here:
 * never was one, it was refused, or the library is out of reach.
 */
size_t jacket_environment_octets(char *const *programs);

/* Fills that room: the answer is the new environment. is_first: for the process that was launched. */
char **jacket_environment_in(void *room, char *const *programs, bool is_first);

/* After a restart, in the program's memory: where socket and library are now. Calls nobody who keeps locks. */
void jacket_environment_moved(const char *socket, const char *library);

/* Whether "NAME=value" is one of them. */
bool jacket_owns_variable(const char *variable);

/* Takes the jacket's variables out of the environment that the process was started with. */
void jacket_environment_remove(char **environment);

#endif
