/*
 * A dynamically linked program may have system calls of its own, as with Rust's rustix and Free Pascal. No hook sees
 * them. The filter can trap those of the executable. All other code that has them is recorded for the group's status.
 */
#ifndef CCR_JACKET_INLINE_CALLS_H
#define CCR_JACKET_INLINE_CALLS_H

#include <stdbool.h>

bool executable_has_inline_calls(void);
/* Checks the code that is loaded. Call it when the filter is installed, or not. */
void inline_calls_begin(void);
/* Checks the libraries that were loaded since. */
void inline_calls_check(void);

#endif
