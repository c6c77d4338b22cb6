/* A look at the file that is about to be executed. It takes no memory but some of the stack. */
#ifndef CCR_JACKET_NEXT_PROGRAM_H
#define CCR_JACKET_NEXT_PROGRAM_H

#include <stdbool.h>

/* Whether to give it the jacket's variables; true for what cannot be read. searches: in PATH, as execvp does. */
bool next_program_is_given_jacket(const char *name, bool searches);

#endif
